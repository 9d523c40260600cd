#include "actors/host/host_monitor.h"

#include <utility>

#include "actors/ports/preflight.h"

namespace actors {

namespace {

constexpr Duration kLookAgain{1'000};
constexpr Duration kReadPowerEvery{5'000};
constexpr Duration kTryAgain{15'000};  // longer than a ping, and than the next reading of the BMC
constexpr Duration kWakeAnotherAfter{30'000};  // longer than a restart of libvirtd and the agent
constexpr Duration kTogether{5'000};           // hosts do not send their samples at the same moment
constexpr Duration kPingInSilence{5'000}, kPingAtRest{300'000};  // of the witnesses
/// A witness keeps its vote if one ping is lost.
constexpr Duration kVoteLasts = 2 * kPingInSilence + ports::kWitnessTimeout;
constexpr std::int64_t kMaxPowerOffs = 3, kMaxFailovers = 3;

}  // namespace

std::vector<HostMonitor::Ask> HostMonitor::on(reactor::Instant now, const MonitorFacts& facts) {
  std::vector<Ask> out;
  const bool was_lost = std::exchange(is_lost_, facts.is_unreachable && facts.was_heard);
  if (is_lost_ && !was_lost) lost_at_ = now;
  if (facts.answers) repair_ended(now, false);
  if (!facts.is_away) silence_.reset();
  if (facts.is_away && !silence_) silence_ = Silence{.since = now};
  if (must_plan_again(now, facts)) out.push_back(Ask::plan_repair);
  if (must_ping_witnesses(now, facts)) out.push_back(Ask::ping_witnesses);
  if (!silence_) return out;

  silence_->look_at = now + kLookAgain;
  follow_quorum(now, facts);
  if (!facts.is_silent || !facts.trusts_bmc) return out;
  if (must_read_power(now, facts)) out.push_back(Ask::read_power);
  if (must_wake_another(now, facts)) out.push_back(Ask::wake_another);
  const bool may_restart = facts.is_off && facts.may_repair;
  if (now >= silence_->act_at && (may_restart || must_fence(now, facts))) {
    silence_->act_at = now + kTryAgain;
    out.push_back(Ask::ping);
  }
  return out;
}

bool HostMonitor::must_plan_again(reactor::Instant now, const MonitorFacts& facts) {
  if (!plan_again_at_ || now < *plan_again_at_) return false;
  plan_again_at_.reset();
  if (facts.is_dead && !facts.may_repair) plan_again_at_ = now + kLookAgain;
  return facts.is_dead && facts.may_repair;
}

// While the host answers, the pings only show people whether it has a witness.
bool HostMonitor::must_ping_witnesses(reactor::Instant now, const MonitorFacts& facts) {
  if (!facts.fences || !facts.names_witness || (!facts.answers && !silence_)) return false;
  const Duration pause = silence_ ? kPingInSilence : kPingAtRest;
  if (witnesses_pinged_at_ && now - *witnesses_pinged_at_ < pause) return false;
  witnesses_pinged_at_ = now;
  return true;
}

// If the only awake host falls silent, another host must show that their switch works. The failover
// needs that host anyway. The request is repeated, so that the host stays awake during the wait.
bool HostMonitor::must_wake_another(reactor::Instant now, const MonitorFacts& facts) {
  Silence& silence = *silence_;
  const bool is_needed = facts.fences && facts.may_act && silence.power == ports::Power::on &&
                         facts.votes.answering <= 1 && has_witness(now);
  if (!is_needed || now - silence.since < kWakeAnotherAfter || now < silence.wake_at) return false;
  silence.wake_at = now + kTryAgain;
  return true;
}

// The power machine reads the BMC seldom once it says "off". Whether that is steady needs more
// readings.
bool HostMonitor::must_read_power(reactor::Instant now, const MonitorFacts& facts) {
  const bool expects_off = silence_->power != ports::Power::on || silence_->power_offs > 0;
  if (facts.is_off || !expects_off || now < silence_->read_at) return false;
  silence_->read_at = now + kReadPowerEvery;
  return true;
}

bool HostMonitor::witness_answers(reactor::Instant now) const {
  return witness_at_ >= silence_->since && now - *witness_at_ <= kVoteLasts;
}

// Hosts that nemuri itself wakes or puts to sleep do not break the wait. Otherwise a busy pool
// might never finish it. Another host that was lost together with this one is a sign of a
// partition, even if it was back a moment later.
void HostMonitor::follow_quorum(reactor::Instant now, const MonitorFacts& facts) {
  Silence& silence = *silence_;
  silence.saw_partition |= facts.votes.last_loss >= lost_at_.value_or(silence.since) - kTogether;
  if (facts.is_silent && facts.votes.without_transit().is_quorum(witness_answers(now))) {
    if (!silence.quorum_since) silence.quorum_since = now;
    return;
  }
  silence.quorum_since.reset();
  if (now - silence.since <= kVoteLasts) return;  // the first pings and connections are under way
  const Votes& votes = facts.votes;
  const bool is_isolated = votes.answering == 0 || (votes.answering == 1 && !witness_answers(now));
  silence.saw_partition |=
      !facts.leads || votes.vms_are_missing || votes.is_one_lost || is_isolated;
}

bool HostMonitor::has_witness(reactor::Instant now) const {
  return witness_at_ && now - *witness_at_ <= 2 * kPingAtRest + ports::kWitnessTimeout;
}

void HostMonitor::power_read(std::optional<ports::Power> power) {
  if (!silence_ || !power) return;
  silence_->power = power;
  silence_->was_off |= power == ports::Power::off;
}

void HostMonitor::address_is_silent() {
  if (silence_) silence_->awaits_identity = true;
}

bool HostMonitor::bmc_identified() {
  return silence_ && std::exchange(silence_->awaits_identity, false);
}

bool HostMonitor::fence(reactor::Instant now, const MonitorFacts& facts) {
  if (!silence_) return false;
  follow_quorum(now, facts);
  if (!must_fence(now, facts)) return false;
  ++silence_->power_offs;
  silence_->act_at = now + kTryAgain;
  return true;
}

void HostMonitor::repair_ended(reactor::Instant now, bool has_failed) {
  if (!has_failed || failovers_ >= kMaxFailovers) failovers_ = 0;
  plan_again_at_ = failovers_ > 0 ? std::optional{now + kLookAgain} : std::nullopt;
}

std::string_view HostMonitor::why_not_fence(reactor::Instant now, const MonitorFacts& facts) const {
  const Silence& silence = *silence_;
  if (facts.in_maintenance) return "it is in maintenance, so somebody may work on it";
  if (silence.was_off)
    return "its BMC has said \"off\" meanwhile, so it may be booting; if it hangs, switch it off";
  // After our first attempt, the host counts as stopped, too.
  if (facts.was_stopped && silence.power_offs == 0) return "somebody has begun to shut it down";
  if (silence.power != ports::Power::on) return "its BMC does not say that it is on";
  if (silence.power_offs >= kMaxPowerOffs) return "its BMC has not obeyed; cut its power yourself";
  if (!silence.quorum_since)
    return "too few other hosts or witnesses answer, so the network may be the cause";
  if (!facts.may_act) return "the pool is paused or held; see nemuri status";
  if (silence.saw_partition && now - *silence.quorum_since < kFenceAfterPartition)
    return "the network may have failed, so nemuri waits five minutes for this host's port";
  if (!facts.votes.is_quorum(witness_answers(now)))
    return "too many other hosts boot or shut down just now";
  return {};
}

bool HostMonitor::must_fence(reactor::Instant now, const MonitorFacts& facts) const {
  if (!facts.fences || !facts.is_unreachable || !facts.trusts_bmc) return false;
  return why_not_fence(now, facts).empty() &&
         now - *silence_->quorum_since >= kFenceAfter + facts.may_boot;
}

bool HostMonitor::is_news(const Reason& why) {
  return silence_ && std::exchange(silence_->said, why) != why;
}

}  // namespace actors
