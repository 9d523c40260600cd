// Finds out what only the host itself can know: whether VMs can migrate to it, and whether somebody
// needs it awake.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/ports/preflight.h"
#include "reactor/time.h"
#include "tools/agent/agent_settings.h"

namespace tools::agent {

/// Storage and cluster services that run here for other machines, such as "ceph-osd" or "nfs
/// exports". If this host slept, the others would lose their disks or their cluster. The
/// programs of ordinary users do not count. Sorted.
std::vector<std::string> other_duties(const AgentSettings& settings);

/// Finds out whether a person works on this host, in ssh, tmux or any other terminal. Returns a
/// text such as "alice works in /dev/pts/3". None: nobody typed in a terminal of `folder` within
/// this time.
std::optional<std::string> person_at_work(const std::string& folder, reactor::Duration within);

/// True if the IP address belongs to this host. None: the address is empty, or is a host name,
/// which other hosts may resolve differently.
std::optional<bool> is_here(const std::string& address);

/// The speed of the fastest network card below this interface. None: Linux does not tell it.
std::optional<std::int64_t> link_mbit(const std::string& sys, const std::string& interface);

/// Reads the facts for the host info. The files are small, but it reads one for each process.
actors::ports::HostFacts read_host_facts(const AgentSettings& settings);

/// Takes the user and the ports from the text of a qemu.conf.
void read_qemu_conf(std::string_view text, actors::ports::HostFacts& facts);

/// Reads the configuration of nova-compute in this folder. None: the folder has no nova.conf.
std::optional<bool> nova_permits_postcopy(const std::string& folder);

}  // namespace tools::agent
