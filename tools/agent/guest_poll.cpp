#include "tools/agent/guest_poll.h"

#include <utility>

namespace tools::agent {

using namespace std::chrono_literals;

namespace {

constexpr reactor::Duration kIdleEvery = 1min, kBusyEvery = 4'500ms;  // every fifth sample
constexpr std::int64_t kKibEachCpuUs = 2;  // the fastest that a guest fills memory: 2 GB/s

}  // namespace

// A guest is idle until it could have filled a quarter of its margin.
bool GuestPoll::step(reactor::Instant now, std::int64_t cpu_us, actors::Kib size, bool is_urgent) {
  const actors::Kib margin = margin_for(size, actors::ports::BalloonKind::plain);
  const bool is_watched = now < watched_until_;
  const bool is_idle = !is_watched && now < expires_ &&
                       std::abs(cpu_us - reported_cpu_us_) * kKibEachCpuUs < margin.count / 4;
  const reactor::Duration passed = now - std::exchange(now_, now);
  cpu_us_ = {cpu_us, cpu_us_[0], cpu_us_[1]};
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
  reported_cpu_us_ = cpu_us_.back();
}

}  // namespace tools::agent
