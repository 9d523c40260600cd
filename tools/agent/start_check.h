// The work of libvirt's hook (tools/dist/qemu-hook): asks the controller whether a VM that is
// about to start here would be a second copy. Without a controller, it asks the other hosts.
// Source: design.md §6 "The hook".
#pragma once

#include "tools/agent/agent_settings.h"

namespace tools::agent {

/// The exit code that refuses the start. With any other one, also after a crash, the VM starts.
inline constexpr int kStartRefused = 3;

/// Ends the process within four seconds. Prints the reason of a refusal on stderr.
[[noreturn]] void check_start(AgentSettings settings, const std::string& xml);

}  // namespace tools::agent
