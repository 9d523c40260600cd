// The memory of a simulated guest: its need, its file cache and its balloon.
// `tools/bench balloon` measures the same on a real guest.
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
  void set_balloon(Kib size) { target_ = size; }
  /// One second in which the guest runs. False: nothing has changed, and nothing will.
  bool run(const VmModel& model);

  /// Its size without the balloon.
  Kib actual() const { return actual_; }
  /// The same, as QEMU says.
  Kib shown() const { return outdated_.value_or(actual_); }
  /// The pages that it has on its host.
  Kib touched() const { return touched_; }
  /// What it has reported, a second ago. None: its driver does not run.
  std::optional<Kib> usable() const { return usable_; }
  bool is_short() const { return used_ > actual_; }

  friend bool operator==(const GuestMemory&, const GuestMemory&) = default;

 private:
  void move_balloon(BalloonModel kind);

  std::optional<Kib> need_;
  Kib used_;  ///< follows `need_`, as fast as programs can write
  Kib actual_, target_, touched_;
  std::optional<Kib> usable_, outdated_;
  std::int64_t reboot_s_ = 0;  ///< until its driver runs again
};

}  // namespace drivers::sim
