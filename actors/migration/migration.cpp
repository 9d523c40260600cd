#include "actors/migration/migration.h"

#include "actors/inventory/both_ends.h"

namespace actors {

using Code = ReasonCode;
using ports::DomainEvent;
using ports::DomainState;
using reactor::Instant;

bool asks_for_operator(ReasonCode code) {
  using enum ReasonCode;
  return code == needs_operator || code == ran_meanwhile || code == resume_stuck ||
         code == half_open || code == migration_hangs || code == runs_twice;
}

Migration Migration::adopted(MigrationPlan plan, Found how, Instant now, bool ended) {
  Migration out{std::move(plan)};
  out.found_ = how;
  out.unclear_since_ = out.began_at_ = now;
  out.phase_ = phase::Copying{now};
  out.reported_ = Phase::copying;
  out.call_ = Call::over;
  out.evidence_.target.missed_events = true;
  if (ended || how == Found::ended) out.evidence_.target.shutoff = ports::ShutoffReason::destroyed;
  out.reason_ = {.code = how == Found::under_way ? Code::adopted : Code::adopted_saved,
                 .about = out.plan_.source.text,
                 .detail = out.plan_.target.text};
  out.cause_ = how == Found::nowhere
                   ? "it ended, or its guest did, while no controller was there"
                   : "this controller did not begin the migration, so it does not know the cause";
  return out;
}

MigrationOutcome Migration::on(Instant now, const MigrationSettings& settings,
                               const MigrationEvent& event) {
  if (over()) return {};
  Context context{now, settings, event};
  std::visit([&](const auto& known) { record(known, context); }, event);
  reconcile(context);
  return std::move(context.out);
}

// All changes of phase happen below this function. A migration can end in any phase.
void Migration::reconcile(Context& context) {
  conclude(context);
  std::visit([&](auto& current) { step(current, context); }, phase_);
  if (kill_at_ && context.now >= *kill_at_ && !over() && has_called()) kill(context);
  if (context.get<reactor::Tick>() && !over() && unclear_since_ && context.now >= poll_at_)
    poll(context);
}

// After an error the migration may still complete (libvirt.md §2 C2, C3). If the target's copy
// vanished while the two libvirts were connected, libvirt had no reason to destroy it.
void Migration::record(const CallEnded& event, Context& context) {
  call_ = evidence_.source.switched ? Call::over_after_switch : Call::over;
  if (event.error && !aborted_) cause_ = event.error->detail;
  if (event.error && event.error->code == reactor::Errc::vanished) evidence_.suspicious_stop = true;
  poll_soon(context);
}

// A destroy that fails after the time limit is the last one. An earlier failure does not end the
// attempts, because its cause may be gone soon. Waiting for Redis or a host has no time limit.
void Migration::record(const ActFailed& event, Context& context) {
  if (event.code == reactor::Errc::busy || (event.unreachable && !is<phase::Restarting>()))
    remains_since_.reset();
  if (event.act == ports::DomainAct::destroy) destroying_ = remains_too_long(context);
  if (remains_too_long(context)) poll_soon(context);
}

// If somebody pauses a VM during its migration, libvirt lets it run again at the end. So abort the
// migration, and later pause the VM again wherever it is.
void Migration::record(const EventReceived& event, Context& context) {
  const bool was_paused = is_paused_by_owner();
  evidence_.record(context.now, event, is<phase::Restarting>());
  if (is_paused_by_owner() && !was_paused) abort("its owner paused it", context);
  const auto from = [&](End end, DomainEvent what) {
    return event.end == end && event.domain_event == what;
  };
  if (from(End::target, DomainEvent::resumed_migrated)) {  // the source's last event may get lost
    poll_at_ = context.now + context.settings.poll_interval;
    if (!unclear_since_) unclear_since_ = poll_at_;
  }
  if (shutoff_of(event) || from(End::source, DomainEvent::postcopy_failed_source) ||
      from(End::target, DomainEvent::postcopy_failed_target) ||
      from(End::target, DomainEvent::stopped_failed) ||
      (from(End::source, DomainEvent::started) && is<phase::Restarting>()) ||
      (from(End::source, DomainEvent::suspended_migrating) && call_ != Call::running))
    poll_soon(context);
}

void Migration::record(const Polled& event, Context& context) {
  evidence_.record(event, is<phase::Restarting>());
  context.polled = evidence_.source.state && evidence_.target.state;
  if (event.end != End::source || !event.state) return;
  const bool rests = call_ != Call::running && runs_here(source()) && !event.job;
  if (source_rests_ < 2) source_rests_ = rests ? source_rests_ + 1 : 0;
  // Do not wait for the target's answer, which may never come.
  if (is_paused_by_owner() && !event.job && source() == DomainState::running_canceled)
    context.ask(MigrationEffect::suspend_source);
}

void Migration::record(const Searched& event, Context& context) {
  if (event.old_end || event.ended_on) evidence_.intervention = true;
  const bool nowhere = !event.found_on && !event.ended_on && !event.unreachable;
  if (suspected_ >= Suspicion::lost) suspected_ = nowhere ? Suspicion::nowhere : Suspicion::lost;
  context.polled = nowhere && evidence_.source.state && evidence_.target.state;
  if (nowhere && !context.polled) poll_soon(context);
}

void Migration::record(const StartedElsewhere& event, Context& context) {
  evidence_.intervention = true;
  if (evidence_.ran_on) return;
  evidence_.ran_on = event.host;
  context.ask(MigrationEffect::save_third_host);
}

void Migration::record(const ResumeAsked& event, Context& context) {
  found_ = Found::confirmed;
  if (event.third_host_lies) evidence_.ran_on.reset();
  enter(phase::Recovering{}, {Code::resume_asked}, context);
  poll_soon(context);
}

void Migration::record(const EndDisconnected& event, Context& context) {
  evidence_.at(event.end).missed_events = true;
  poll_soon(context);
}

void Migration::record(const Cancel& event, Context& context) {
  if (!may_cancel() || aborted_) return;
  aborted_ = true;
  cause_ = event.why;
  if (has_called()) context.ask(MigrationEffect::abort);
}

// Before the copy begins, the migration is only called off. Its end then stops the VM.
void Migration::record(const SwitchOff& /*event*/, Context& context) {
  kill_at_ = context.now;
  evidence_.intervention = true;
  if (!has_called()) record(Cancel{"its VM was told to stop"}, context);
}

// Before the switch, libvirt itself removes the target's copy when the source's has ended. The
// switch may come at any moment, so this is repeated until the migration is over.
void Migration::kill(Context& context) {
  constexpr Duration kKillAgain{2'000};
  kill_at_ = context.now + kKillAgain;
  if (evidence_.switched() || broken() || is<phase::HandingOver>())
    context.ask(MigrationEffect::kill_at_target);
  context.ask(MigrationEffect::kill_at_source);
  poll_soon(context);
}

// Always asks both hosts, so that no decision mixes old and new states.
void Migration::poll(Context& context) {
  constexpr std::int64_t kSlower = 10;
  const auto* resume = std::get_if<phase::Recovering>(&phase_);
  const bool waits = resume ? !resume->at_work() && !resume->progresses() : broken();
  poll_at_ = context.now + context.settings.poll_interval * (waits ? kSlower : 1);
  forget_poll();
  context.ask(MigrationEffect::poll_source);
  context.ask(MigrationEffect::poll_target);
  const Duration unclear = context.now - *unclear_since_;
  if (unclear < context.settings.status_timeout || broken() || !has_called()) return;
  // An owner's pause looks like the pause before the switch. So after our abort, report a broken
  // postcopy only if a host showed the switch.
  const bool at_source = evidence_.was_complete(End::source) || plan_.disk_move ||
                         (aborted_ && !evidence_.switched() && !evidence_.source.complete);
  const Code code = at_source ? Code::in_doubt : Code::broken_in_postcopy;
  enter(phase::Recovering{}, {code, {unclear.count()}, plan_.source.text, cause_}, context);
}

void Migration::poll_soon(const Context& context) {
  unclear_since_ = std::min(unclear_since_.value_or(context.now), context.now);
  poll_at_ = std::min(poll_at_, context.now);
}

void Migration::abort(std::string cause, Context& context) {
  aborted_ = true;
  cause_ = std::move(cause);
  if (!is<phase::CopyingDisks>()) context.ask(MigrationEffect::abort);
}

void Migration::enter(phase::Any next, Reason why, Context& context) {
  if (auto* finished = std::get_if<phase::Finished>(&next)) finished->at = context.now;
  phase_ = std::move(next);
  report(std::move(why), context);
}

void Migration::report(Reason why, Context& context) {
  reason_ = why;
  context.out.changes.push_back({std::exchange(reported_, phase()), phase(), std::move(why)});
}

Phase Migration::phase() const {
  if (is<phase::Preparing>()) return Phase::preparing;
  if (is<phase::CopyingDisks>()) return Phase::copying_disks;
  if (is<phase::Copying>()) return Phase::copying;
  if (is<phase::HandingOver>()) return Phase::handing_over;
  if (is<phase::Postcopy>()) return evidence_.target.switched ? Phase::resumed : Phase::switched;
  if (is<phase::Restarting>()) return Phase::restarting;
  if (over()) return result().result;
  const auto* resume = std::get_if<phase::Recovering>(&phase_);
  return resume && resume->progresses() ? Phase::recovering : Phase::stranded;
}

const Convergence* Migration::precopy() const {
  const auto* copying = std::get_if<phase::Copying>(&phase_);
  const bool copies_first = plan_.method.mode != ports::MigrationMode::postcopy;
  return copying && copies_first ? &copying->convergence : nullptr;
}

// The driver switches a postcopy by itself, at any moment.
bool Migration::may_cancel() const {
  if (!has_called()) return true;
  return precopy() && std::get<phase::Copying>(phase_).switches == 0;
}

Duration Migration::time_left(Instant now) const {
  const Duration age = now - began_at_;
  if (const auto of_disks = disks_ ? disks_->time_left() : std::nullopt) return *of_disks;
  const Convergence* copy = precopy();
  if (copy && copy->stalls()) return std::max(age, plan_.takes);
  const auto measured = copy ? copy->time_left() : std::nullopt;
  return measured.value_or(std::chrono::abs(plan_.takes - age));
}

bool Migration::is_paused_by_owner() const {
  return evidence_.source.paused && plan_.method.paused != true;
}

bool Migration::broken() const {
  return has_called() && !is<phase::Copying>() && !is<phase::HandingOver>() &&
         !is<phase::Postcopy>() && !over();
}

bool Migration::repairs_itself() const {
  const auto* resume = std::get_if<phase::Recovering>(&phase_);
  if (!resume) return is<phase::Restarting>();
  return resume->progresses() || (resume->at_work() && !resume->operator_told());
}

// libvirt reports a VM as migrating while it starts, and after a paused VM was saved and restored.
DomainState Migration::target() const {
  const HostEvidence& there = evidence_.target;
  const bool no_migration = there.state == DomainState::paused_migrating && !there.job;
  return no_migration && source() == DomainState::absent ? DomainState::paused : *there.state;
}

bool Migration::ended_on_target() const {
  if (plan_.disk_move && !disks_accepted_) return false;
  return evidence_.ended_on_target() && result().ended_on.value_or(plan_.target) == plan_.target;
}

// The time from the source's stop event to the target's start event. QEMU's own figure is wrong
// for postcopy (libvirt.md §1). 0: one of the events was missed.
Duration Migration::downtime() const {
  const auto &from = evidence_.source.handover_at, &to = evidence_.target.handover_at;
  return from && to ? std::max(*to - *from, Duration{0}) : Duration{0};
}

Reason Migration::arrival() const {
  if (found_ != Found::begun) return {.code = Code::adopted_arrived, .about = plan_.target.text};
  return {Code::moved_in, {downtime().count(), total().count()}, plan_.target.text};
}

}  // namespace actors
