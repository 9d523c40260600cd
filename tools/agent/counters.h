// The counters of a host and its domains at one moment. CPU times are totals, not rates.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/agent/memory_manager.h"
#include "actors/ports/facts.h"

namespace tools::agent {

struct HostCounters {
  std::int64_t cpu_us = 0;
  actors::Kib memory;  ///< in use
  actors::Kib free_swap{};
  std::int64_t memory_stall_us = 0;  ///< how long programs have waited for memory
  std::int64_t pages_swapped_out = 0;
};

/// The counters of one active domain in libvirt's bulk statistics. Missing figures are 0 or none.
struct DomainCounters {
  actors::VmId vm;
  std::string name;
  std::int32_t vcpus = 0;
  actors::Kib max_memory, memory;
  std::optional<std::int64_t> cpu_us;
  bool has_migrated = false;  ///< it runs here after a migration, and has all its memory
  actors::agent::GuestReading guest{};
};

using DomainList = std::vector<DomainCounters>;

/// CPU time of a domain's process. If `started` differs, it is another process with the same PID.
struct ProcessCpu {
  std::int64_t started = 0;  ///< clock ticks after boot
  std::int64_t cpu_us = 0;
  std::int64_t wait_us = 0;  ///< how long its vCPUs were ready, but had no core
};

}  // namespace tools::agent
