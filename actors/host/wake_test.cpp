// The host actor's wake test. First a wake method must wake the host. If the host powers off, a
// second sleep shows whether its clock can switch it on, because many servers ignore that alarm.
#include "actors/host/host_actor.h"
#include "actors/messages/effect.h"

namespace actors {

using enum HostState;
using enum ReasonCode;

void HostActor::ask_wake_test() {
  if (test_ == WakeTest::running) return;
  test_ = WakeTest::asked;
  test_alarm_.reset();
  if (record_.alarm_works()) edit_record().set_alarm_works(std::nullopt);
}

void HostActor::cancel_wake_test(const HostContext& context, std::string why) {
  test_ = WakeTest::none;
  test_alarm_.reset();
  report(context, {.code = wake_test_impossible, .detail = std::move(why)});
}

bool HostActor::must_test_alarm() const {
  return profile_.powers_off() && profile_.max_sleep > Duration{} && !record_.alarm_works();
}

// An operator may also test a host that sleeps already, or that stays awake for a while. The test
// of the clock that follows a test waits for a person who uses the host.
bool HostActor::may_begin_test(const HostContext& context) const {
  const PowerSettings& power = context.settings.power;
  const bool idle = power_.idle(context.now, profile_, power).has_value();
  if (test_alarm_ && power_.inhibited()) return false;
  if (test_ == WakeTest::asked) return idle || state() == asleep || left_awake(context.now, power);
  return idle && test_ == WakeTest::none && power.wake_test == WakeTestMode::required &&
         (!record_.proven(context.now, power) || must_test_alarm()) && context.now >= test_at_;
}

void HostActor::begin_test(const HostContext& context) {
  const PowerSettings& power = context.settings.power;
  if (test_ == WakeTest::none && record_.proven(context.now, power)) test_alarm_.emplace();
  // The alarm must ring after the shutdown.
  if (test_alarm_) test_alarm_ = 2 * profile_.down_takes + power.wake_test_sleep;
  test_ = WakeTest::running;
}

// Without its power state, only the host's agent can show that the alarm has worked.
std::optional<Duration> HostActor::test_sleep(const PowerSettings& settings) const {
  constexpr Duration kBmcShowsIt{30'000};
  if (test_ != WakeTest::running) return std::nullopt;
  if (!test_alarm_) return settings.wake_test_sleep;
  return *test_alarm_ + (profile_.is_watched() ? kBmcShowsIt : profile_.up_timeout);
}

// `woke_in`: the host has slept, and nemuri has woken it. After a failed test the host waits long,
// so that other hosts get their turn.
void HostActor::judge_test(const HostContext& context, const HostChanged& change,
                           std::optional<Duration> woke_in) {
  const auto& [from, to, why] = change;
  const bool of_alarm = test_alarm_.has_value();
  if (of_alarm && from == asleep) judge_alarm(context, change);
  if (to == suspending || to == asleep || to == waking) return;
  test_ = WakeTest::none;
  test_alarm_.reset();
  if (of_alarm && from != suspending) return;
  if (woke_in) {
    const bool goes_on = must_test_alarm();
    if (goes_on) std::tie(test_, test_alarm_) = std::pair{WakeTest::asked, Duration{}};
    const auto method = wake_method_name(config_.wake_methods, power_.last_wake().method());
    return report(context, {wake_test_passed, {woke_in->count(), goes_on ? 1 : 0}, {}, method});
  }
  if (why.code != host_answered && why.code != woke_unexpectedly) return;
  test_at_ = context.now + context.settings.power.max_backoff;
  report(context, {.code = wake_test_failed, .clears_at = test_at_});
}

void HostActor::judge_alarm(const HostContext& context, const HostChanged& change) {
  const ReasonCode code = change.reason.code;
  const bool works = code == power_came_on || code == woke_unexpectedly;
  if (!works && code != wake_test_waking)
    return report(context, {.code = wake_test_impossible, .detail = "the host is needed"});
  edit_record().set_alarm_works(works);
  report(context, {works ? alarm_works : alarm_fails});
}

}  // namespace actors
