#include "actors/migration/convergence.h"

namespace actors {

using reactor::Instant;

namespace {

// A guest that is busy only now and then could keep its precopy going for ever. So all passes
// together have limits, as multiples of its memory.
constexpr std::int64_t kCopiesUntilHelp = 3, kCopiesUntilGivenUp = 64;
constexpr std::int64_t kShrinksBelowPct = 90;
constexpr Duration kThrottleActsWithin{10'000};   // QEMU takes a step after two passes of a second
constexpr Kib kMaxFigure{std::int64_t{1} << 40};  // a host can report any number

}  // namespace

ConvergenceStep Convergence::take(Instant now, const ports::MigrationProgress& next,
                                  const Terms& terms) {
  using enum ConvergenceStep;
  const bool throttled = progress_ && next.throttle_pct > progress_->throttle_pct;
  measure(now, next);
  if (next.sent > terms.memory * kCopiesUntilGivenUp) return give_up;
  if (throttled) return helped(now, tell_throttled);
  if (!stalls() && next.sent <= terms.memory * kCopiesUntilHelp) return helped(now, wait);

  const Duration max = terms.settings.max_downtime;
  const bool pause_may_do = progress_->remaining <= speed_ * max.count() / 1'000;
  if (downtime_ < max && (pause_may_do || !terms.may_switch)) {
    downtime_ = std::min(2 * downtime_, max);
    return helped(now, raise_downtime);
  }
  const std::int64_t useless = next.pass - helped_in_;
  const auto& limit = terms.settings.max_useless_passes;
  if (limit && useless >= *limit && now - helped_at_ >= kThrottleActsWithin) return give_up;
  if (terms.may_switch && (!pause_may_do || useless > 1)) return switch_over;
  return writes_pct(kShrinksBelowPct) ? wait : helped(now, wait);
}

void Convergence::measure(Instant now, const ports::MigrationProgress& next) {
  if (progress_ && next.sent > progress_->sent && now > sent_at_) {
    const Kib more = std::min(next.sent - progress_->sent, kMaxFigure);
    const Kib speed = std::min(more * 1'000 / (now - sent_at_).count(), kMaxFigure);
    speed_ = speed_ == Kib{} ? speed : (speed_ * 3 + speed) / 4;
  }
  if (!progress_ || next.sent > progress_->sent) sent_at_ = now;
  progress_ = next;
  progress_->remaining = std::min(next.remaining, kMaxFigure);
}

ConvergenceStep Convergence::helped(Instant now, ConvergenceStep step) {
  helped_at_ = now;
  helped_in_ = progress_->pass;
  return step;
}

// True if the guest changes at least this share of what the link sends.
bool Convergence::writes_pct(std::int64_t pct) const {
  return speed_ > Kib{} && progress_ && progress_->dirty_s * 100 >= speed_ * pct;
}

bool Convergence::stalls() const {
  return writes_pct(kConvergesBelowPct);
}

std::optional<Duration> Convergence::time_left() const {
  if (!progress_ || speed_ <= progress_->dirty_s) return std::nullopt;
  return Duration{progress_->remaining.count * 1'000 / (speed_ - progress_->dirty_s).count};
}

}  // namespace actors
