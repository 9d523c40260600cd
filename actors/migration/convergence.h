// Brings a precopy to an end. Each pass sends what the guest has changed during the one before, so
// the passes of a busy guest do not shrink by themselves.
//
// If they shrink too slowly, a longer downtime comes first. Then comes the switch to postcopy,
// where that is allowed. Elsewhere QEMU slows the guest down, and nemuri gives up when that brings
// nothing either. Pure. Source: design.md §7 "The method"; libvirt.md §8.
#pragma once

#include "actors/settings.h"

namespace actors {

/// Passes shrink fast enough while the guest changes less than this share of what the link sends.
/// All passes together then send at most four times its memory.
inline constexpr std::int64_t kConvergesBelowPct = 75;

enum class ConvergenceStep { wait, raise_downtime, tell_throttled, switch_over, give_up };

class Convergence {
 public:
  struct Terms {
    const MigrationSettings& settings;
    Kib memory;  ///< the VM's maximum
    bool may_switch = false;
  };
  ConvergenceStep take(reactor::Instant now, const ports::MigrationProgress& next,
                       const Terms& terms);

  /// None: QEMU has not reported yet.
  const std::optional<ports::MigrationProgress>& progress() const { return progress_; }
  /// When a report last showed that more had been sent.
  reactor::Instant sent_at() const { return sent_at_; }
  /// The pause that QEMU may use.
  Duration downtime() const { return downtime_; }
  /// The time for all further passes. None: they do not shrink, or the speed is not known yet.
  std::optional<Duration> time_left() const;
  /// True if the passes are known to shrink too slowly.
  bool stalls() const;

  static void fields(auto& archive, auto& self) {
    archive("progress", self.progress_)("sent_at", self.sent_at_)("speed_kib_s", self.speed_);
    archive("downtime_ms", self.downtime_)("helped_at", self.helped_at_);
    archive("helped_in", self.helped_in_);
  }

 private:
  void measure(reactor::Instant now, const ports::MigrationProgress& next);
  ConvergenceStep helped(reactor::Instant now, ConvergenceStep step);
  bool writes_pct(std::int64_t pct) const;

  std::optional<ports::MigrationProgress> progress_;
  reactor::Instant sent_at_{};
  Kib speed_{};  ///< in each second, as a moving average; 0: not known yet
  Duration downtime_ = ports::kDefaultDowntime;
  // The last time and the last pass in which the passes shrank, or a step was taken.
  reactor::Instant helped_at_{};
  std::int64_t helped_in_ = 0;
};

}  // namespace actors
