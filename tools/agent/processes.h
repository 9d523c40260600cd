// What the host's other programs do. These functions read only /proc, so a hung mount does not
// block them.
#pragma once

#include <map>

#include "tools/agent/agent_settings.h"

namespace tools::agent {

/// For each open file, the name of a program that has it. A socket is "socket:[INODE]". Leaves out
/// the agent, the QEMUs, and the daemons that keep the disks of all VMs open.
std::map<std::string, std::string> open_files(const AgentSettings& settings);

/// What else a sleep of this host would stop: "smbd (port 445)", "a container with nginx". Sorted,
/// and at most 24.
std::vector<std::string> other_services(const AgentSettings& settings);

}  // namespace tools::agent
