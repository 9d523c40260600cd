// The host's side of a join (drivers/member.h). The program `setup-host` changes the system; these
// functions talk with the controller. They print what they do, and block.
#pragma once

#include <string>

#include "reactor/result.h"
#include "tools/agent/agent_settings.h"

namespace tools::agent {

/// `word`: ADDRESS:PORT/POOL/TOKEN. Errors: malformed, refused, unreachable.
reactor::Result<reactor::Unit> join_pool(const std::string& word);
/// Fetches a new certificate if this one is older than two months, and the list of revoked ones.
/// Errors: refused, unreachable.
reactor::Result<reactor::Unit> renew_certificate(const AgentSettings& settings);
/// True if a join has given QEMU its certificates.
bool has_migration_certificates();
/// Undoes a join. Errors: refused.
reactor::Result<reactor::Unit> leave_pool();

}  // namespace tools::agent
