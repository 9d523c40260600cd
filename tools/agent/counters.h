// The counters of a host and its domains at one moment. CPU times are totals, not rates.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "actors/ports/facts.h"

namespace tools::agent {

struct HostCounters {
  std::int64_t cpu_us = 0;
  actors::Kib memory;  ///< in use
  actors::Kib free_swap{};
  std::int64_t memory_stall_us = 0;  ///< how long programs have waited for memory
  std::int64_t pages_swapped_out = 0;
};

/// The counters of a domain's process. If `started` differs, it is another process.
struct ProcessCounters {
  std::int64_t started = 0;  ///< clock ticks after boot
  std::int64_t cpu_us = 0;
  std::int64_t wait_us = 0;  ///< how long its vCPUs were ready, but had no core
  actors::Kib resident{};
  std::int64_t pid = 0;
};

/// One active domain. Only `process` is read each second.
struct DomainCounters {
  actors::VmId vm;
  std::string name;
  std::int32_t vcpus = 0;
  bool has_migrated = false;      ///< it runs here after a migration, and has all its memory
  actors::Kib size{}, current{};  ///< its memory: the maximum, and without a balloon
  std::optional<ProcessCounters> process{};  ///< none: it was not found
  actors::ports::Io io{};
  bool runs = false;  ///< it is not paused
};

/// Sorted by UUID.
using DomainList = std::vector<DomainCounters>;

}  // namespace tools::agent
