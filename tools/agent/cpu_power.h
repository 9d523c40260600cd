// Reads the settings that decide how much power the host's CPUs use while they are idle. `nemuri
// doctor` judges them. Nothing here changes a setting.
#pragma once

#include <optional>

#include "actors/ports/preflight.h"
#include "tools/agent/agent_settings.h"

namespace tools::agent {

/// Reads only the first CPU, because tuned, cpupower and the firmware set all CPUs alike.
/// None: the host is a VM, whose hypervisor decides, or it has no x86 CPU.
std::optional<actors::ports::CpuPower> read_cpu_power(const AgentSettings& settings);

}  // namespace tools::agent
