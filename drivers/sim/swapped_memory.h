// The part of a simulated guest that is in its host's swap, and what that costs the guest.
// docs/swap.md has the sources of the numbers.
#pragma once

#include "drivers/sim/guest_memory.h"

namespace drivers::sim {

/// A host's swap device.
struct SwapDisk {
  std::int64_t slowdown = 1;  ///< all reads take this many times as long as on a healthy SSD

  /// What it reads in a second for an agent that asks for many pages at once.
  Kib prefetch_s() const { return Kib{1 << 20} / slowdown; }
  /// What it reads in a second for a migration, which reads all pages in their order.
  Kib migration_s() const { return Kib{200 << 10} / slowdown; }
  /// What it reads in a second for a guest that waits: 2.7 pages for each fault of 100 µs.
  Kib faults_s() const { return Kib{108'000} / slowdown; }
};

class SwappedMemory {
 public:
  Kib size() const { return size_; }
  /// True if the guest waits for pages.
  bool stalls() const { return due_ > Kib{}; }
  /// How long it has waited.
  std::int64_t stall_us() const { return stall_us_; }

  /// Linux moves pages to swap. It takes `wrong_pct` of them from those that the guest uses, and
  /// more if the others run out.
  void take(Kib amount, std::int64_t wrong_pct, const GuestMemory& guest);
  /// The guest, as it was `before`, has begun to use `amount` more of its pages.
  void grow(Kib amount, const GuestMemory& before);
  /// The guest uses any `amount` of its cold pages once.
  void churn(Kib amount, const GuestMemory& guest);
  /// The host reads pages back that the guest has not asked for.
  void fetch(Kib amount);
  /// One second in which the guest runs. Returns how long it has waited.
  std::int64_t serve_faults_us(const SwapDisk& disk);

 private:
  /// The pages in swap that the guest does not wait for.
  Kib cold() const { return size_ - due_; }

  Kib size_;
  Kib due_;  ///< the part of `size_` that the guest waits for
  std::int64_t stall_us_ = 0;
};

}  // namespace drivers::sim
