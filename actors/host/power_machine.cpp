#include "actors/host/power_machine.h"

#include <algorithm>
#include <utility>

#include "actors/base/backoff.h"
#include "actors/base/text.h"
#include "reactor/invariant.h"
#include "reactor/overloaded.h"

namespace actors {

using enum HostState;
using enum ReasonCode;
using ports::CommandKind;
using ports::ReplyKind;
using reactor::Instant;

namespace {

constexpr std::int64_t kMaxFailures = 16;  // more are not counted: the pause is at its longest
constexpr Duration kAfterInUse{10'000};    // pause before the next command to a host in use

// The state diagram, design.md §7. tests/actors/power_machine_test.cpp has a case for every pair.
constexpr std::array<std::pair<HostState, HostState>, 22> kHostTransitions{{
    {unreachable, unreachable},   // it may be asleep, so a wake is tried
    {unreachable, awake},         // agent and libvirt answer
    {unreachable, asleep},        // its agent last reported that the host goes to sleep
    {unreachable, switched_off},  // it is off, and nemuri has not asked for that
    {awake, unreachable},         // no samples, or no libvirt
    {awake, suspending},          // no VM on it, coming or leaving
    {suspending, asleep},  // the agent announced it, samples stopped, and the check confirmed it
    {suspending, awake},   // in use, command lost, or awake again at once
    {suspending, waking},  // it reboots
    {suspending, faulty},  // refused, or not asleep in time
    {asleep, waking},      // needed, or it has begun to boot
    {asleep, awake},       // woken by a person or by its own alarm
    {waking, awake},
    {waking, asleep},  // somebody had switched it on, and now off again
    {waking, faulty},  // not awake in time
    {faulty, awake},   // pause over: it answers
    {faulty, asleep},  // pause over: it is off, and a wake may be tried again
    {faulty,
     waking},  // pause over: its agent sent the suspend notice; a wake shows whether it sleeps
    {faulty, unreachable},  // pause over: no answer, and no suspend notice
    {switched_off, awake},
    {switched_off, unreachable},  // somebody has switched it on
    {switched_off, waking},       // nemuri wake
}};

std::string what_was_tried(const PowerProfile& profile, const Waking& waking) {
  const std::string method = wake_method_name(profile.wake_methods, waking.method());
  if (waking.requests() == 1) return "nemuri sent 1 request, by " + method;
  const char* which =
      profile.wake_methods.size() > 1 ? " requests, the last by " : " requests, by ";
  return "nemuri sent " + std::to_string(waking.requests()) + which + method;
}

// Most BMCs know only on and off, and report a host in S3 as off.
bool sleeps(ports::Power power, const PowerProfile& profile) {
  const bool off_counts = profile.verify == SuspendCheck::s3 || profile.powers_off();
  return power == ports::Power::asleep || (power == ports::Power::off && off_counts);
}

// True if the host slept so long that its own alarm (`power.max_sleep`) may have woken it. The
// alarm was set up to `down_timeout` before nemuri counted the host as asleep.
bool woke_by_clock(Duration slept, const PowerProfile& profile) {
  return profile.max_sleep > Duration{} && slept + profile.down_timeout >= profile.max_sleep;
}

}  // namespace

struct PowerMachine::Context {
  Instant now;
  const PowerProfile& profile;
  const PowerSettings& settings;
  const HostEvent& event;
  HostOutcome out{};

  template <class T>
  const T* get() const {
    return std::get_if<T>(&event);
  }
};

HostOutcome PowerMachine::on(Instant now, const PowerProfile& profile,
                             const PowerSettings& settings, const HostEvent& event) {
  Context context{now, profile, settings, event};
  if (since_ == Instant{}) since_ = now;
  note(context);
  Next next = step(context);
  if (!next) return std::move(context.out);
  INVARIANT(std::ranges::count(kHostTransitions, std::pair{state_, next->to}) == 1);
  context.out.change = HostChanged{state_, next->to, std::move(next->reason)};
  if (state_ == next->to) return std::move(context.out);
  state_ = next->to;  // only here, so that every change is checked and recorded
  since_ = now;
  power_.reset();
  if (state_ == asleep) down_ = true;
  if (state_ == awake) {
    down_ = wanted_ = false;
    suspend_notice_at_.reset();
  }
  return std::move(context.out);
}

// Remembers events that describe a state, so that none is lost when the actor's state changes.
void PowerMachine::note(Context& context) {
  const auto* answer = context.get<CommandAnswered>();
  if (answer && answer->refusal == ports::RefusalKind::too_late) wanted_ = true;
  if (answer && answer->refusal == ports::RefusalKind::unable) refused_ = true;  // maybe very late
  if (const auto* person = context.get<ManualUse>()) used(context, *person);
  if (const auto* said = context.get<PowerRead>(); said && said->power) power_ = said->power;
  if (const auto* recorded = context.get<Recorded>()) last_power_ = recorded->power;
  if (context.get<Released>()) released_at_ = context.now;
  if (context.get<Released>() && state_ == faulty) {
    wanted_ = false;
    suspend_notice_at_.reset();
  }
  std::visit(reactor::Overloaded{
                 [&](const Sampled& sampled) { sampled_ = sampled.at.value_or(context.now); },
                 [&](const Connected& link) {
                   if (connected_ && !link.up) disconnected_at_ = context.now;
                   connected_ = link.up;
                 },
                 [&](const Needed& needed) {
                   if (in_use_ && needed.vms <= needed.watched) empty_since_ = context.now;
                   in_use_ = needed.vms > needed.watched;
                   vms_ = needed.vms;
                   may_suspend_ = needed.may_suspend;
                   unknown_ = needed.unknown;
                   test_sleep_ = needed.test_sleep;
                   reserve_ = needed.reserve;
                 },
                 [&](const SamplesIgnored& ignored) { sample_fault_ = ignored.why; },
                 [&](const Inhibited& by) { inhibited_ = by.why; }, [](const auto&) {}},
             context.event);
}

void PowerMachine::used(Context& context, const ManualUse& person) {
  const Instant until = person.until.value_or(context.now + context.settings.manual_grace);
  const bool is_down = state_ == suspending || state_ == asleep || state_ == switched_off;
  wanted_ = wanted_ || (person.wake && is_down);
  if (until > context.now)
    context.out.effects.emplace_back(ManualUse{.how = person.how, .until = until});
}

// No `default:`: a new state does not compile (-Werror=switch) until it is handled here.
PowerMachine::Next PowerMachine::step(Context& context) {
  switch (state_) {
    case unreachable: return on_unreachable(context);
    case awake: return on_awake(context);
    case suspending: return on_suspending(context);
    case asleep: return on_asleep(context);
    case waking: return on_waking(context);
    case faulty: return on_faulty(context);
    case switched_off: return on_switched_off(context);
  }
  INVARIANT(false);
}

bool PowerMachine::heard(const Context& context) const {
  return connected_ && sampled_ && context.now - *sampled_ < context.settings.unreachable_after;
}

bool PowerMachine::reads_on(const PowerProfile& profile) const {
  return profile.is_watched() && power_ == ports::Power::on;
}

// In `faulty`: the shutdown or the boot of a server has failed.
bool PowerMachine::is_stuck(const PowerProfile& profile) const {
  return profile.powers_off() && (down_ || suspend_notice_at_);
}

// Others read the power state, too. But only that of a stuck host is read until it changes.
bool PowerMachine::hangs(const PowerProfile& profile) const {
  return is_stuck(profile) && reads_on(profile);
}

// No VM moves from or to an unreachable host, and it gets no command to sleep. If Redis lost
// the agent's last message before a suspend, only the power state shows that the host sleeps.
PowerMachine::Next PowerMachine::on_unreachable(Context& context) {
  const bool stopped = last_power_ == LastPower::switched_off;
  if (heard(context) && stopped && context.profile.powers_off())
    used(context, {"somebody switched it on"});
  if (heard(context))
    return Step{awake, {.code = host_answered, .values = {(context.now - since_).count()}}};
  if (context.get<ReportedDown>()) return Step{asleep, {.code = reported_down}};
  const auto* said = context.get<PowerRead>();
  if (said && !said->power) return stopped ? Next{} : wake_unseen(context);
  if (said && said->power != ports::Power::on) return found_off(context);
  poll_power(context);
  return {};
}

// A host stays off if a person has shut it down, or if it was on and went off while we watched.
// After a power cut, its BMC is gone for a while or this controller is new, and then nemuri may
// wake the host. A host with S3 may only have been suspended by somebody, with VMs on it. If
// samples still arrive, they come from another machine, and prove nothing about this one.
PowerMachine::Next PowerMachine::found_off(const Context& context) {
  const bool fell_silent =
      sampled_ && context.now - *sampled_ >= context.settings.unreachable_after;
  const bool watched = last_power_ == LastPower::on && context.profile.powers_off() &&
                       fell_silent && waking_.turn_since() < since_;
  if (last_power_ != LastPower::switched_off && !watched)
    return Step{asleep, {.code = power_asleep}};
  return Step{switched_off, {.code = vms_ > 0 ? went_off_in_use : went_off, .values = {vms_}}};
}

PowerMachine::Next PowerMachine::on_switched_off(Context& context) {
  if (heard(context)) {
    used(context, {"somebody switched it on"});
    return Step{awake, {.code = woke_unexpectedly, .values = {(context.now - since_).count()}}};
  }
  if (wanted_) return begin_wake(context, {.code = wake_requested});
  if (power_ == ports::Power::on) return Step{unreachable, {.code = power_came_on}};
  poll_power(context);
  return {};
}

void PowerMachine::poll_power(Context& context) {
  if (context.now < poll_at(context.profile)) return;
  asked_power_ = context.now;
  context.out.effects.emplace_back(AskPower{});
}

// An unreachable host may be asleep, and a wake is harmless. Each method is tried once while
// the host stays unreachable. If Redis knows nothing about the host, nemuri tries again later,
// because nothing else would ever wake it.
PowerMachine::Next PowerMachine::wake_unseen(Context& context) {
  if (context.profile.wake_methods.empty()) return {};
  const bool first = waking_.turn_since() < since_;
  const bool again = unknown_ && context.now - waking_.turn_since() >= context.settings.max_backoff;
  const auto next = first || again
                        ? waking_.begin(context.now)
                        : waking_.failed(context.now, waking_.requests() - 1, context.profile);
  if (next) context.out.effects.emplace_back(*next);
  return first ? Next{Step{unreachable, {.code = host_unseen}}} : Next{};
}

PowerMachine::Next PowerMachine::on_awake(Context& context) {
  if (Next gone = missing(context)) return gone;
  const auto* needed = context.get<Needed>();
  if (!needed) return {};  // only Needed brings a fresh count of VMs
  auto why = may_suspend_ ? idle(context.now, context.profile, context.settings) : std::nullopt;
  if (needed->reboot && context.now >= not_before_) why = Reason{host_reboots};
  if (!why) return {};
  reboots_ = needed->reboot;
  why->clears_at = until_ = context.now + context.settings.suspend_timeout;
  context.out.effects.emplace_back(TellAgent{CommandKind::suspend});
  return Step{suspending, *std::move(why)};
}

// Why an empty host does not sleep yet, and until when. A wake test overrides all of it, and
// `nemuri sleep` does, because they are the newer request. The time that a host has been empty is
// the best guess for the time that it will stay empty.
std::optional<Reason> PowerMachine::postponed(const PowerProfile& profile) const {
  if (test_sleep_) return std::nullopt;
  std::optional<Reason> out = inhibited_;
  const auto wait = [&](ReasonCode code, Instant until) {
    if (!out || until > out->clears_at) out = Reason{.code = code, .clears_at = until};
  };
  const Instant empty = std::max(empty_since_, since_);
  if (released_at_ >= empty) return out;
  if (profile.pays_after > Duration{}) wait(sleep_too_short, empty + profile.pays_after);
  if (profile.next_cycle_at) wait(cycles_spent, *profile.next_cycle_at);
  return out;
}

std::optional<Reason> PowerMachine::left_awake(Instant now, const PowerProfile& profile,
                                               const PowerSettings& settings) const {
  if (!unneeded(now, profile, settings)) return std::nullopt;
  auto why = postponed(profile);
  if (!why || now >= why->clears_at) return std::nullopt;
  why->values = {(*why->clears_at - now).count()};
  return why;
}

std::optional<Reason> PowerMachine::idle(Instant now, const PowerProfile& profile,
                                         const PowerSettings& settings) const {
  return left_awake(now, profile, settings) ? std::nullopt : unneeded(now, profile, settings);
}

std::optional<Reason> PowerMachine::unneeded(Instant now, const PowerProfile& profile,
                                             const PowerSettings& settings) const {
  if (state_ != awake || now < unneeded_at(profile, settings)) return {};
  const Duration empty = now - std::max(empty_since_, since_);
  if (test_sleep_) return Reason{.code = wake_test_started, .values = {test_sleep_->count()}};
  return Reason{.code = profile.powers_off() ? host_empty_off : host_empty,
                .values = {empty.count(), settings.idle_before_sleep.count()}};
}

PowerMachine::Next PowerMachine::missing(const Context& context) const {
  const Duration limit = context.settings.unreachable_after;
  const Duration silence = context.now - silent_since();
  const Duration disconnected = context.now - std::max(disconnected_at_.value_or(since_), since_);
  if (silence >= limit && sample_fault_) return Step{unreachable, *sample_fault_};
  if (silence >= limit)
    return Step{unreachable, {.code = no_sample, .values = {silence.count(), limit.count()}}};
  if (!connected_ && disconnected >= limit)
    return Step{unreachable, {.code = no_libvirt, .values = {disconnected.count(), limit.count()}}};
  return {};
}

// If a VM needs the host now, the host is woken as soon as it sleeps. After the deadline we cannot
// tell whether it sleeps. So nemuri cancels the command, and finds out after the pause in `faulty`.
PowerMachine::Next PowerMachine::on_suspending(Context& context) {
  if (const auto* lost = context.get<CommandLost>())
    return Step{awake, {.code = command_not_sent, .detail = lost->detail}};
  if (const auto* answer = context.get<CommandAnswered>()) return answered(context, *answer);
  if (suspend_notice_at_ && context.get<Sampled>()) {
    used(context, {"somebody woke it"});
    return Step{awake, {.code = host_answered, .values = {(context.now - since_).count()}}};
  }
  if (context.now >= until_) {
    const bool shuts_down = suspend_notice_at_ && context.profile.powers_off();
    if (shuts_down && !power_) return Step{asleep, {.code = presumed_off}};
    context.out.effects.emplace_back(TellAgent{CommandKind::cancel});
    return fail(context, shuts_down ? shutdown_timed_out : suspend_timed_out);
  }
  return proven(context);
}

PowerMachine::Next PowerMachine::answered(Context& context, const CommandAnswered& answer) {
  if (answer.refusal == ports::RefusalKind::too_late) return {};
  switch (answer.kind) {
    case ReplyKind::accepted:
    case ReplyKind::starting:
    case ReplyKind::resumed: return {};
    case ReplyKind::going_down:
      suspend_notice_at_ = context.now;
      until_ = std::max(until_, since_ + context.profile.down_timeout);
      asked_power_.reset();
      context.out.effects.emplace_back(TellAgent{CommandKind::ack});
      if (!reboots_) return {};
      connected_ = false;
      waking_.watch(context.now);
      until_ = context.now + kRebootTimeout;
      return Step{waking, {.code = reboot_announced, .clears_at = until_}};
    case ReplyKind::refused: break;
  }
  suspend_notice_at_.reset();
  refused_ = true;
  const bool has_vm = answer.refusal == ports::RefusalKind::in_use;
  const bool not_now = answer.refusal == ports::RefusalKind::not_now;
  const bool person = answer.refusal == ports::RefusalKind::person;
  if (!has_vm && !not_now && !person) return fail(context, suspend_refused, answer.detail);
  not_before_ = context.now + kAfterInUse;
  if (person) used(context, {in_quotes(answer.detail)});
  if (const Duration grace = context.settings.manual_grace; person && grace > Duration{})
    return Step{awake,
                {manual_use, {grace.count()}, {}, in_quotes(answer.detail), context.now + grace}};
  return Step{awake,
              {.code = has_vm ? suspend_in_use : suspend_not_now,
               .detail = answer.detail,
               .clears_at = not_before_}};
}

// Asleep means: the agent sent the suspend notice, the host is unreachable, and `suspend.verify` is
// satisfied.
PowerMachine::Next PowerMachine::proven(Context& context) {
  if (!suspend_notice_at_) return {};
  if (const auto* said = context.get<PowerRead>())
    return said->power && sleeps(*said->power, context.profile) ? fell_asleep(context) : Next{};
  if (context.now < verify_at(context.profile, context.settings)) return {};
  if (context.profile.verify == SuspendCheck::none) return fell_asleep(context);
  asked_power_ = context.now;
  context.out.effects.emplace_back(AskPower{});
  return {};
}

PowerMachine::Next PowerMachine::fell_asleep(const Context& context) {
  refused_ = false;
  failures_ = 0;
  return Step{asleep, {.code = confirmed_asleep, .values = {(context.now - since_).count()}}};
}

PowerMachine::Next PowerMachine::on_asleep(Context& context) {
  const Duration slept = context.now - since_;
  if (heard(context)) {
    if (!test_sleep_ && !woke_by_clock(slept, context.profile)) used(context, {"somebody woke it"});
    return Step{awake, {.code = woke_unexpectedly, .values = {slept.count()}}};
  }
  if (reads_on(context.profile)) return came_on(context);
  if (Next next = wake_if_needed(context)) return next;
  poll_power(context);
  return {};
}

PowerMachine::Next PowerMachine::wake_if_needed(Context& context) {
  const Duration slept = context.now - since_;
  if (unknown_) return begin_wake(context, {.code = host_unknown});
  if (vms_ > 0) return begin_wake(context, {.code = host_needed, .values = {vms_}});
  if (must_be_awake()) return begin_wake(context, *inhibited_);
  if (reserve_) return begin_wake(context, {.code = reserve_wanted});
  if (wanted_) return begin_wake(context, {.code = wake_requested});
  if (!test_sleep_ || slept < *test_sleep_) return {};
  return begin_wake(context, {.code = wake_test_waking, .values = {slept.count()}});
}

// A person or the host's clock has switched it on. If its boot fails, people must hear of that.
PowerMachine::Next PowerMachine::came_on(Context& context) {
  const bool by_clock = test_sleep_ || woke_by_clock(context.now - since_, context.profile);
  if (!by_clock && context.settings.manual_grace > Duration{})
    used(context,
         {.how = "somebody switched it on",
          .until = context.now + context.profile.up_takes + context.settings.manual_grace});
  waking_.watch(context.now);
  until_ = context.now + context.profile.up_timeout;
  return Step{waking, {.code = power_came_on, .clears_at = until_}};
}

// Only the agent's info proves that a host is awake, not a BMC. But a host that is on needs no more
// requests. After the deadline the host is faulty, and VMs use another host.
PowerMachine::Next PowerMachine::on_waking(Context& context) {
  if (heard(context)) {
    if (down_ || !context.profile.powers_off()) failures_ = 0;
    return Step{awake, {.code = host_answered, .values = {(context.now - since_).count()}}};
  }
  if (Next failure = give_up_wake(context)) return failure;
  poll_power(context);
  if (waking_.requests() == 0)
    return power_ && power_ != ports::Power::on ? Next{Step{asleep, {.code = power_asleep}}}
                                                : Next{};
  if (reads_on(context.profile)) return {};
  const auto* failed = context.get<WakeFailed>();
  const auto next = failed ? waking_.failed(context.now, failed->attempt, context.profile)
                           : waking_.go_on(context.now, context.profile, context.settings);
  if (next) context.out.effects.emplace_back(*next);
  return {};
}

// A host that stays off does not get the time for a whole boot.
PowerMachine::Next PowerMachine::give_up_wake(const Context& context) {
  const bool known = context.profile.is_watched() && power_ && waking_.requests() > 0;
  const bool stays_off = known && power_ != ports::Power::on;
  if (context.now < (stays_off ? since_ + context.settings.wake_timeout : until_)) return {};
  if (reads_on(context.profile) || waking_.requests() == 0) return fail(context, boot_timed_out);
  return fail(context, wake_timed_out, what_was_tried(context.profile, waking_));
}

// A server that answers after a failed shutdown or boot has probably been repaired. While it is
// on and does not answer, no wake can help.
PowerMachine::Next PowerMachine::on_faulty(Context& context) {
  if (is_stuck(context.profile) && heard(context) && sampled_ > since_) {
    used(context, {"it has booted after a fault"});
    return Step{awake, {.code = host_answered, .values = {(context.now - since_).count()}}};
  }
  poll_power(context);
  if (context.now < until_ || hangs(context.profile)) return {};
  Reason reason{.code = backoff_over, .values = {failures_}};
  if (heard(context)) return Step{awake, std::move(reason)};
  if (down_) return Step{asleep, std::move(reason)};
  if (power_ == ports::Power::off && suspend_notice_at_)
    return Step{asleep, {.code = power_asleep}};
  if (suspend_notice_at_) return begin_wake(context, std::move(reason));
  return Step{unreachable, std::move(reason)};
}

PowerMachine::Step PowerMachine::begin_wake(Context& context, Reason reason) {
  until_ = context.now + context.profile.up_timeout;
  reason.clears_at = until_;
  context.out.effects.emplace_back(waking_.begin(context.now));
  return {waking, std::move(reason)};
}

PowerMachine::Step PowerMachine::fail(const Context& context, ReasonCode code, std::string detail) {
  until_ =
      context.now + doubled(context.settings.min_backoff, failures_, context.settings.max_backoff);
  failures_ = std::min(failures_ + 1, kMaxFailures);
  return {faulty,
          {.code = code, .values = {failures_}, .detail = std::move(detail), .clears_at = until_}};
}

}  // namespace actors
