#include "tools/agent/guest_poll.h"

#include <utility>

namespace tools::agent {

using namespace std::chrono_literals;

namespace {

constexpr reactor::Duration kIdleEvery = 3min;
constexpr reactor::Duration kBusyEvery = 9'500ms;  // a guest without a balloon reports each 10 s
constexpr std::int64_t kIdleCpuUs = 30'000;  // in a second, for the timers of a guest without work
constexpr std::int64_t kKibEachCpuUs = 2;    // the fastest that a guest fills memory: 2 GB/s

}  // namespace

// A guest is idle until it could have filled a quarter of its margin. On a host without balloons, a
// late report harms no guest, so only real work counts there.
bool GuestPoll::step(reactor::Instant now, std::int64_t cpu_us, actors::Kib size, bool is_urgent) {
  const actors::Kib margin = margin_for(size, actors::ports::BalloonKind::plain);
  if (!std::exchange(was_urgent_, is_urgent) && is_urgent) expires_ = now;
  const std::int64_t used_us = std::abs(cpu_us - std::exchange(cpu_us_, cpu_us));
  work_us_ = {work_us_[0] + (is_urgent ? used_us : std::max<std::int64_t>(used_us - kIdleCpuUs, 0)),
              work_us_[0], work_us_[1]};
  const bool is_watched = now < watched_until_;
  const bool is_idle = !is_watched && now < expires_ &&
                       (work_us_[0] - reported_us_) * kKibEachCpuUs < margin.count / 4;
  const reactor::Duration passed = now - std::exchange(now_, now);
  if (is_idle) valid_at_ += passed;
  if (is_idle || (!is_watched && !is_urgent && now < next_question_)) return false;
  next_question_ = now + kBusyEvery;
  return true;
}

// libvirt leaves the report out while the domain has a job. A report may lack the work of the last
// two seconds.
void GuestPoll::answered(reactor::Instant now, std::optional<reactor::Duration> age) {
  if (has_reported_ && !age) return;
  has_reported_ = age.has_value();
  now_ = now;
  valid_at_ = now - age.value_or(reactor::Duration{});
  expires_ = now + kIdleEvery;
  reported_us_ = work_us_.back();
}

}  // namespace tools::agent
