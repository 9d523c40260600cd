#include "actors/host/host_monitor.h"

#include <utility>

namespace actors {

namespace {

constexpr Duration kReadBmcAgain{60'000}, kCheckBmc{300'000};
constexpr Duration kLookAgain{1'000};
constexpr Duration kTryAgain{15'000};  // longer than a ping, and than the next reading of the BMC
constexpr std::int64_t kMaxPowerOffs = 3, kMaxFailovers = 3;

}  // namespace

HostMonitor::Ask HostMonitor::on(reactor::Instant now, const MonitorFacts& facts) {
  if (!facts.is_silent) silence_.reset();
  if (!facts.answers) read_at_.reset();
  if (facts.answers) repair_ended(now, false);
  if (facts.answers &&
      (!read_at_ || now - *read_at_ >= (facts.trusts_bmc ? kCheckBmc : kReadBmcAgain))) {
    read_at_ = now;
    return Ask::read_power;
  }
  if (plan_again_at_ && now >= *plan_again_at_) {
    plan_again_at_.reset();
    if (facts.is_dead && facts.may_repair) return Ask::plan_repair;
    if (facts.is_dead) plan_again_at_ = now + kLookAgain;
  }
  if (!facts.is_silent || !facts.trusts_bmc) return Ask::nothing;
  if (!silence_) {
    silence_ = {now, now + kLookAgain};
    return Ask::read_power;
  }
  if (now < silence_->next) return Ask::nothing;
  const Ask out = silence_->power == ports::Power::off && facts.may_repair ? Ask::plan_repair
                  : must_fence(now, facts)                                 ? Ask::ping
                                                                           : Ask::nothing;
  silence_->next = now + (out == Ask::nothing ? kLookAgain : kTryAgain);
  return out;
}

void HostMonitor::power_read(std::optional<ports::Power> power) {
  if (!silence_ || !power) return;
  silence_->power = power;
  silence_->was_off |= power == ports::Power::off;
}

HostMonitor::Ask HostMonitor::fence(reactor::Instant now, const MonitorFacts& facts) {
  if (!facts.is_silent || !silence_ || !must_fence(now, facts)) return Ask::nothing;
  ++silence_->power_offs;
  silence_->next = now + kTryAgain;
  return Ask::power_off;
}

void HostMonitor::repair_ended(reactor::Instant now, bool has_failed) {
  if (!has_failed || failovers_ >= kMaxFailovers) failovers_ = 0;
  plan_again_at_ = failovers_ > 0 ? std::optional{now + kLookAgain} : std::nullopt;
}

// After our first attempt, the host counts as stopped, too.
bool HostMonitor::must_fence(reactor::Instant now, const MonitorFacts& facts) const {
  const Silence& silence = *silence_;
  return facts.may_fence && silence.power == ports::Power::on && !silence.was_off &&
         (!facts.was_stopped || silence.power_offs > 0) && silence.power_offs < kMaxPowerOffs &&
         now - silence.since >= kFenceAfter + facts.may_boot;
}

bool HostMonitor::is_news(const Reason& why) {
  return silence_ && std::exchange(silence_->said, why) != why;
}

}  // namespace actors
