// Finds the machines that can show a controller that this host's network works (design.md §15).
#pragma once

#include "actors/ports/preflight.h"
#include "tools/agent/agent_settings.h"

namespace tools::agent {

/// The default gateway and the NFS servers that the host reaches through this interface. A server
/// on another network would still answer when this network is down. VMs are left out.
std::vector<actors::ports::Witness> witnesses_behind(const AgentSettings& settings,
                                                     const std::string& interface);

}  // namespace tools::agent
