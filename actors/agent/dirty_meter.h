// Decides when an agent has QEMU measure what one guest writes (virDomainStartDirtyRateCalc).
//
// QEMU compares 512 pages of each GiB at the start and at the end of a period. One second gives the
// dirty rate, and half a minute the working set. This costs CPU, so idle guests are not measured.
// Pure. Source: libvirt.md §8.
#pragma once

#include "actors/ports/facts.h"

namespace actors::agent {

class DirtyMeter {
 public:
  enum class Action { none, start, read };
  /// Call this with each sample of the VM. After `read`, call take() before the next measurement
  /// can start.
  Action step(reactor::Instant now, Mcores cpu) {
    return rests(now, cpu) ? Action::none : advance(now, cpu);
  }
  /// True if step() would change nothing.
  bool rests(reactor::Instant now, Mcores cpu) const {
    return state_ == State::idle && (cpu < kMinCpu || (now < due_ && cpu < cpu_ * 2));
  }
  /// What the guest has changed during the period. None: the start or the read has failed.
  void take(reactor::Instant now, std::optional<Kib> changed);

  /// Of the measurement that runs.
  reactor::Duration period() const { return period_; }
  /// What the guest has used during it.
  Mcores cpu() const { return cpu_; }
  const ports::GuestWrites& writes() const { return writes_; }

 private:
  static constexpr Mcores kMinCpu{250};
  static constexpr reactor::Duration kShort{1'000}, kLong{30'000};
  enum class State : std::uint8_t { idle, runs, is_read };

  Action advance(reactor::Instant now, Mcores cpu);

  State state_ = State::idle;
  reactor::Duration period_ = kShort;
  reactor::Instant due_{};  ///< of the next start, or of the read
  Mcores cpu_;
  std::int64_t samples_ = 0;  ///< in `cpu_`
  ports::GuestWrites writes_;
};

}  // namespace actors::agent
