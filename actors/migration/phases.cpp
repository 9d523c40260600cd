// What a migration does in each phase.
#include "actors/inventory/both_ends.h"
#include "actors/migration/migration.h"

namespace actors {

using Code = ReasonCode;
using ports::DomainState;
using ports::MigrationMode;
using reactor::Tick;

namespace {

// True if somebody migrates the lost VM again, or another VM with its UUID. Those parts look like
// remains. But remains are on one host only, never swap source and target, and never reappear.
bool migrates_again(const Evidence& evidence, const Restart& restart, DomainState source,
                    DomainState target) {
  const auto is_new = [&](End end) { return restart.was_empty(end) || evidence.started_on == end; };
  return (runs_here(source) && evidence.source.job) || (runs_here(target) && evidence.target.job) ||
         has_switched(target) || runs_in_part(source) || (is_part(source) && is_part(target)) ||
         (has_switched(source) && is_new(End::source)) || (is_part(target) && is_new(End::target));
}

Reason progress(const MigrationPlan& plan, const Evidence& evidence, const MigrationEvent& event) {
  const Code code =
      std::holds_alternative<EventReceived>(event) ? Code::event_received : Code::status_checked;
  if (evidence.target.switched) return {code, {}, plan.target.text, "resumed"};
  return {code, {}, plan.source.text, "switched"};
}

}  // namespace

void Migration::step(phase::Preparing&, Context& context) {
  if (context.get<Begin>()) began_at_ = context.now;
  const auto* saved = context.get<DefinitionSaved>();
  if (plan_.disk_move && !(disks_ && disks_->is_listed())) {
    list_disks(context);
  } else if (context.get<Begin>()) {
    context.ask(MigrationEffect::save_definition);
  } else if (saved && (saved->error || aborted_)) {
    cause_ = saved->error.value_or(cause_);
    fail(context);
  } else if (saved && disks_) {
    disks_->go_on(context.now);
    enter(phase::CopyingDisks{}, disks_->why_it_copies(), context);
    follow_disk_copy(context);
  } else if (saved) {
    enter(phase::Copying{context.now}, {.code = Code::definition_saved}, context);
    context.ask(MigrationEffect::call);
  }
}

// Without our call nothing switches the migration, and a postcopy is very slow before the switch.
// libvirt refuses if it has not begun to copy, so try several times. For a paused VM, the driver
// does not switch. It only asks who paused the VM.
void Migration::step(phase::Copying& copying, Context& context) {
  constexpr std::int64_t kSwitches = 10;
  if (evidence_.switched())
    return enter(phase::Postcopy{}, progress(plan_, evidence_, context.event), context);
  const bool at_once = plan_.method.mode == MigrationMode::postcopy;
  if (context.get<Tick>())
    at_once ? await_switch(copying, context) : watch_precopy(copying, context);
  if (const auto* read = context.get<Progressed>(); read && !at_once) {
    copying.read_at = context.now + context.settings.poll_interval;
    if (read->progress) converge(copying, *read->progress, context);
  }
  if (!context.polled || call_ == Call::running || !evidence_.source.job) return;
  const bool slow = at_once && copying.switches < kSwitches;
  const bool paused = source() == DomainState::paused_migrating && !evidence_.source.paused;
  if (slow) ++copying.switches;
  if (slow || paused) context.ask(MigrationEffect::switch_over);
}

// If a postcopy does not switch in time, we only report it: libvirt cannot abort a migration while
// the source waits for the target's QEMU to start.
void Migration::await_switch(phase::Copying& copying, Context& context) {
  const Duration limit = context.settings.status_timeout;
  if (copying.overdue_at || context.now < began_at_ + limit) return;
  copying.overdue_at = context.now;
  report({Code::switch_overdue, {limit.count()}, plan_.target.text}, context);
}

// Aborts a precopy that sends nothing. Its start may take long: it may wait in a queue, and
// the target may have to allocate all memory first.
void Migration::watch_precopy(phase::Copying& copying, Context& context) {
  constexpr std::int64_t kStartIsSlower = 10;
  static constexpr Duration kMinSilence{10'000};  // several readings of the progress
  constexpr Duration kAbortAgain{10'000};         // a request may get lost
  if (copying.read_at && context.now >= *copying.read_at) {
    copying.read_at.reset();
    context.ask(MigrationEffect::read_progress);
  }
  const bool has_begun = copying.convergence.progress().has_value();
  const Duration limit =
      std::max(context.settings.status_timeout, kMinSilence) * (has_begun ? 1 : kStartIsSlower);
  if (context.now < std::max(copying.since, copying.convergence.sent_at()) + limit ||
      (copying.overdue_at && context.now < *copying.overdue_at + kAbortAgain))
    return;
  copying.overdue_at = context.now;
  abort(aborted_ ? cause_ : to_text({Code::precopy_silent, {limit.count()}}), context);
}

// An abort and a switch are repeated while the precopy goes on. libvirt refuses both until QEMU
// copies, and a request may get lost.
void Migration::converge(phase::Copying& copying, const ports::MigrationProgress& progress,
                         Context& context) {
  if (progress.mirrored) {
    if (*progress.mirrored > copying.mirrored) copying.since = context.now;
    copying.mirrored = *progress.mirrored;
    if (aborted_) context.ask(MigrationEffect::abort);
    return;
  }
  const ConvergenceStep step = copying.convergence.take(
      context.now, progress, {context.settings, plan_.memory, may_be_postcopy(plan_.method.mode)});
  if (aborted_) return context.ask(MigrationEffect::abort);
  const auto with = [&](Code code, std::int64_t value = 0) {
    return Reason{code, {progress.pass, progress.dirty_s.count, value}};
  };
  switch (step) {
    case ConvergenceStep::wait: return;
    case ConvergenceStep::raise_downtime:
      report(with(Code::downtime_raised, copying.convergence.downtime().count()), context);
      return context.ask(MigrationEffect::set_downtime);
    case ConvergenceStep::tell_throttled:
      return report(with(Code::guest_throttled, progress.throttle_pct), context);
    case ConvergenceStep::switch_over:
      if (copying.switches++ == 0) report(with(Code::switched_late), context);
      return context.ask(MigrationEffect::switch_over);
    case ConvergenceStep::give_up: return abort(to_text(with(Code::precopy_given_up)), context);
  }
}

// libvirt reports nothing if QEMU hangs in the switch, so the switch has a time limit.
void Migration::step(phase::Postcopy&, Context& context) {
  if (phase() != reported_) report(progress(plan_, evidence_, context.event), context);
  const auto& stopped_at = evidence_.source.handover_at;
  const bool late = stopped_at && context.now - *stopped_at >= context.settings.status_timeout;
  if (late && !evidence_.target.switched && !unclear_since_) poll_soon(context);
}

void Migration::step(phase::Recovering& resume, Context& context) {
  take_answers(resume, context);
  if (context.get<Tick>()) take_step(resume, resume.waited(context.now, context.settings), context);
  if (!context.polled) return;
  if (!resume.progresses() && runs_here(source()) && evidence_.source.job)
    return enter(phase::Copying{context.now},
                 {Code::status_checked, {}, plan_.source.text, "copying"}, context);
  if (!resume.progresses() && evidence_.ran_on && are_halves(source(), target()))
    return enter(phase::Outdated{}, {Code::ran_meanwhile, {}, evidence_.ran_on->text}, context);
  // In an adopted migration, a working copy on the target may belong to another source.
  const bool unsure =
      found_ == Found::confirmed ||
      (found_ == Found::begun && (evidence_.target.missed_events || resume.tries() > 0));
  // An operator does not wait for libvirt's job to end by itself.
  const BothEnds ends{source(), target(), evidence_.source.job && found_ != Found::confirmed,
                      unsure};
  take_step(resume, resume.polled(context.now, context.settings, ends), context);
}

// After a failed resume the migration may still continue. After its connection was closed, the
// target reports the failure. So poll after both answers.
void Migration::take_answers(PostcopyResume& resume, Context& context) {
  if (const auto* sent = context.get<CloseSent>()) resume.command_sent(sent->command);
  if (const auto* ended = context.get<ResumeEnded>()) {
    poll_soon(context);
    if (!ended->error || !resume.resuming()) return;
    const std::vector attempt{resume.tries(), context.settings.resume_tries};
    resume.failed(context.now, context.settings, ended->error->code != reactor::Errc::busy);
    report({Code::resume_failed, attempt, {}, ended->error->detail}, context);
  }
  const auto* agent = context.get<CloseAnswered>();
  if (!agent || resume.progresses() || (agent->answered && resume.is_old(agent->command))) return;
  if (agent->why_not && resume.commands() > 0 && !resume.operator_told())
    report({Code::not_ended, {}, plan_.target.text, *agent->why_not}, context);
  agent->answered ? resume.answered(!agent->why_not) : resume.command_not_sent();
  poll_soon(context);
}

void Migration::take_step(const PostcopyResume& resume, ResumeStep step, Context& context) {
  const auto say = [&](Code code, std::int64_t n) {
    report({code, {n}, plan_.target.text}, context);
  };
  const std::int64_t limit = context.settings.resume_timeout.count();
  const std::int64_t waited = resume.half_open_for(context.now).count();
  switch (step) {
    case ResumeStep::wait: return;
    case ResumeStep::tell_stuck: return say(Code::resume_stuck, limit);
    case ResumeStep::tell_slow: return say(Code::resume_slow, limit);
    case ResumeStep::tell_waits: return say(Code::migration_hangs, limit);
    case ResumeStep::tell_half_open: return say(Code::half_open, waited);
    case ResumeStep::give_up: return say(Code::needs_operator, resume.tries());
    case ResumeStep::pause_source: return context.ask(MigrationEffect::pause_source);
    case ResumeStep::resume:
      report({Code::resuming, {resume.tries(), context.settings.resume_tries}}, context);
      return context.ask(MigrationEffect::resume);
    case ResumeStep::end_incoming:
    case ResumeStep::pause_and_end:
      if (resume.commands() == 1) say(Code::half_open_ended, waited);
      context.ask(MigrationEffect::end_incoming);
      if (step == ResumeStep::pause_and_end) context.ask(MigrationEffect::pause_source);
  }
}

// Two running copies can destroy the VM's disk. libvirt continues with the copy on the source.
void Migration::step(phase::Duplicate& duplicate, Context& context) {
  if (!context.polled || suspected_ != Suspicion::duplicate) return;
  if (target() == DomainState::paused) duplicate.target_paused = true;
  if (!duplicate.target_paused) context.ask(MigrationEffect::suspend_target);
}

// Saves the cause again, in case Redis was unreachable the first time.
void Migration::step(phase::Outdated&, Context& context) {
  if (context.polled) context.ask(MigrationEffect::save_third_host);
}

void Migration::step(phase::Restarting& restarting, Context& context) {
  auto& [steps, overdue_at] = restarting;
  if (overdue_at && context.now >= *overdue_at) {
    overdue_at.reset();
    report({Code::migration_hangs, {context.settings.resume_timeout.count()}, plan_.target.text},
           context);
  }
  if (const auto* gap = context.get<EndDisconnected>()) steps.unheard(gap->end);
  if (context.get<Destroyed>()) steps.destroyed(context.now);
  if (const auto* failure = context.get<ActFailed>()) {
    if (failure->code == reactor::Errc::locked && !steps.has_met_lock()) {
      report({Code::start_locked, {kLockLasts.count()}}, context);
      if (overdue_at) *overdue_at += kLockLasts;
    }
    if (failure->code != reactor::Errc::busy) cause_ = failure->why;
    steps.failed(context.now, failure->act, failure->code);
  }
  if (const auto* saved = context.get<DefinitionSaved>()) {
    if (saved->none) return lose(*saved->error, context);
    if (saved->error) return;  // the next poll checks again
    steps.found_definition();
    poll_soon(context);
  }
  if (context.polled) go_on(steps, context);
}

// Continues the restart, unless a person has intervened. One sign of a person: the VM was started
// and then shut down. Another sign: the VM ran on the target and its definition is gone there,
// because nemuri removes no definition.
void Migration::go_on(Restart& restart, Context& context) {
  const HostEvidence& there = evidence_.target;
  const bool starts_there = target() == DomainState::paused_migrating && !there.job;
  const DomainState from = source(), to = starts_there ? DomainState::paused : target();
  if (at_both(from, to) || migrates_again(evidence_, restart, from, to))
    return taken(is_gone(to) ? plan_.source : plan_.target, context);
  if (const auto stop = evidence_.stop) return stopped(host(stop->end), stop->how, context);
  const ports::ShutoffReason how = evidence_.source.shutoff;
  if (is_gone(from) &&
      (how == ports::ShutoffReason::saved || how == ports::ShutoffReason::shut_down))
    return stopped(plan_.source, how, context);
  if (restart.must_wait(context.now, from, to)) {
    poll_at_ = std::min(poll_at_, context.now + Restart::kForDelayedCommands);
    return forget_poll();
  }
  const bool undefined = there.handover_at && there.domain_id != 0 && to == DomainState::absent &&
                         from == DomainState::shut_off;
  if (undefined || restart.may_be_intentional(End::source, from, how) ||
      restart.may_be_intentional(End::target, to, there.shutoff))
    evidence_.intervention = true;
  if (evidence_.intervention) return lose(kMayBeIntentional, context);
  if (is_gone(from) && is_gone(to) && restart.has_definition() && !searched(context)) return;
  for (const RestartStep step : restart.polled(from, to))
    take_step(step, context);
  forget_poll();
}

void Migration::take_step(RestartStep step, Context& context) {
  switch (step) {
    case RestartStep::check_definition:
      // Prefer the definition in the source's remains: a disk may have changed after we saved ours.
      return context.ask(has_switched(source()) ? MigrationEffect::save_definition
                                                : MigrationEffect::check_definition);
    case RestartStep::destroy_at_source: return context.ask(MigrationEffect::destroy_at_source);
    case RestartStep::destroy_at_target:
      evidence_.runs_on.reset();  // nemuri ends it, not a person
      return context.ask(MigrationEffect::destroy_at_target);
    case RestartStep::start_at_source: return context.ask(MigrationEffect::start_at_source);
    case RestartStep::give_up:
      evidence_.intervention = why_not_restart().has_value();
      return lose(cause_, context);
  }
}

}  // namespace actors
