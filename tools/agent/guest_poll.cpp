#include "tools/agent/guest_poll.h"

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace tools::agent {

using namespace std::chrono_literals;

namespace {

constexpr reactor::Duration kIdleEvery = 3min, kBusyEvery = 9'500ms;
constexpr std::int64_t kIdleCpuUs = 30'000;   // in a second, for the timers of a guest without work
constexpr std::int64_t kBusyFromUs = 20'000;  // of further CPU time

}  // namespace

bool GuestPoll::step(reactor::Instant now, std::int64_t cpu_us) {
  const std::int64_t used_us = std::abs(cpu_us - std::exchange(cpu_us_, cpu_us));
  work_us_ += std::max<std::int64_t>(used_us - kIdleCpuUs, 0);
  const reactor::Instant due = work_us_ >= kBusyFromUs ? busy_due_ : idle_due_;
  if (now >= watched_until_ && now < due) return false;
  work_us_ = 0;
  busy_due_ = now + kBusyEvery;
  idle_due_ = now + kIdleEvery;
  return true;
}

}  // namespace tools::agent
