// The host's side of a join (drivers/member.h). The program `setup-host` changes the system; these
// functions talk with the controller. They print what they do, and block.
#pragma once

#include <optional>
#include <string>

#include "reactor/result.h"
#include "tools/agent/agent_settings.h"

namespace tools::agent {

/// `word`: ADDRESS:PORT/POOL/TOKEN. Errors: malformed, refused, unreachable.
reactor::Result<reactor::Unit> join_pool(const std::string& word);
/// Installs the pool's access list, and new certificates if ours are older than two months.
/// Also renews the keys of QEMU (migration_tls.h).
/// Fetches the pool's new secrets if the controller refuses our password. Errors: refused,
/// unreachable.
reactor::Result<reactor::Unit> renew_membership(const AgentSettings& settings);
/// Undoes a join. Errors: refused.
reactor::Result<reactor::Unit> leave_pool();

/// The revision of the access list that is installed. None: this host has not joined.
std::optional<std::string> installed_access_list();
/// The addresses of the pool's hosts in that list, one on each line.
std::string installed_host_addresses();
/// Closes the pool's ports to other hosts until the next renewal, because one of them may be
/// removed while this host sleeps.
void close_ports_to_hosts();

}  // namespace tools::agent
