// How much work a guest loses while it migrates. `tools/bench migration` measures the same on a
// real guest, and libvirt.md §8 compares both.
#pragma once

#include <algorithm>
#include <cstdint>

namespace drivers::sim {

/// While QEMU copies, the first write to each page is a fault. Measured: 1 to 15 %.
inline constexpr std::int64_t kCopyLossPct = 5;

/// All in bytes.
struct MissingMemory {
  std::int64_t memory = 0, working_set = 0;  ///< of the guest
  std::int64_t at_switch = 0, now = 0;       ///< what its target lacks
};

/// The share of its work that a guest loses after a switch to postcopy.
///
/// The guest asks for its working set, so that arrives first, at a third of the link's speed. One
/// in a hundred of its accesses goes elsewhere. A missing page takes 49 times as long as the work
/// between two accesses.
inline std::int64_t postcopy_loss_pct(const MissingMemory& missing) {
  static constexpr std::int64_t kAll = 10'000, kFaultTakes = 49, kWorkingSetTakes = 3;
  const auto share = [](std::int64_t part, std::int64_t all) {
    return all > 0 ? std::clamp<std::int64_t>(part * kAll / all, 0, kAll) : 0;
  };
  const std::int64_t hot = std::min(missing.working_set, missing.at_switch);
  const std::int64_t arrived =
      share(missing.at_switch - missing.now, std::min(hot * kWorkingSetTakes, missing.at_switch));
  const std::int64_t hot_now = hot * (kAll - arrived) / kAll;
  const std::int64_t misses = (99 * share(hot_now, missing.working_set) +
                               share(missing.now - hot_now, missing.memory - missing.working_set)) /
                              100;
  return 100 - 100 * kAll / (kAll + kFaultTakes * misses);
}

}  // namespace drivers::sim
