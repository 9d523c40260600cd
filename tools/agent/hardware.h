// Reads how the host's memory is divided, and which generation of CPU the host has.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "actors/ports/binding.h"
#include "tools/agent/agent_settings.h"

namespace tools::agent {

/// Reads the NUMA nodes and their huge pages. None: Linux tells no size, or the agent measures only
/// a cgroup. Source: Linux, Documentation/admin-guide/mm/hugetlbpage.rst.
std::optional<actors::ports::MemoryLayout> read_memory_layout(const AgentSettings& settings);

/// Returns vendor, family, model and stepping from the start of /proc/cpuinfo, such as
/// "GenuineIntel 6/85/7". The stepping counts, because it is all that tells Skylake from Cascade
/// Lake. None: the file has no such lines, as on other CPUs than x86.
std::optional<std::string> cpu_kind(std::string_view cpuinfo);

/// Reads only the first CPU, because the whole file is slow to read on a large host.
std::optional<std::string> read_cpu_kind(const std::string& proc);

}  // namespace tools::agent
