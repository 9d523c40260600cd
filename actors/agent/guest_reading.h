// What an agent reads about memory each second.
#pragma once

#include "actors/ports/memory.h"

namespace actors::agent {

struct HostMemory {
  Kib total, available, free_swap;
};

/// One active domain.
struct GuestReading {
  VmId vm{};
  Kib size{};                 ///< its maximum
  Kib resident{};             ///< what its QEMU has in RAM; 0: not known
  Kib swapped{};              ///< what its QEMU has only in swap
  std::int64_t stall_us = 0;  ///< how long it has waited for swap since its QEMU began
  bool paused_by_agent = false;
};
/// Sorted by UUID.
using GuestReadings = std::vector<GuestReading>;

}  // namespace actors::agent
