// One host's copy of the local disks of a VM, in the simulated world.
#pragma once

#include "actors/ports/disks.h"

namespace drivers::sim {

struct LocalDisk {
  /// Values of `version`: no guest could use the copy, or it lacks only the source's overlays.
  static constexpr std::int64_t kBroken = -1, kLacksOverlays = -2;

  actors::ports::DiskRecord record{};
  bool has_real_name = false;
  bool was_released = false;
  /// The guest's data that it has, with its overlays. See Vm::disk_version.
  std::int64_t version = kBroken;
  actors::Kib copied{};          ///< how much of an old copy is there
  reactor::Instant copied_at{};  ///< when that was current
};

}  // namespace drivers::sim
