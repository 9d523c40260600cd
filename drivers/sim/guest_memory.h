// The memory of a simulated guest: what it uses, and what it has filled with file cache.
#pragma once

#include "drivers/sim/scenario.h"

namespace drivers::sim {

using actors::Kib;

class GuestMemory {
 public:
  /// A guest that has run for long, so its cache is full. Without steps, it needs a quarter of its
  /// memory.
  explicit GuestMemory(const VmModel& model);
  /// The VM has just been started.
  void boot(const VmModel& model);
  void follow(const NeedStep& step);
  /// One second in which the guest runs. False: nothing has changed, and nothing will.
  bool run(const VmModel& model);

  /// The pages that it uses now.
  Kib used() const { return used_; }
  /// The pages that it has on its host, in RAM or in swap.
  Kib touched() const { return touched_; }

  friend bool operator==(const GuestMemory&, const GuestMemory&) = default;

 private:
  std::optional<Kib> need_;
  Kib used_;  ///< follows `need_`, as fast as programs can write
  Kib touched_;
  bool reboots_ = false;  ///< it writes to all its memory first, as Windows does
};

}  // namespace drivers::sim
