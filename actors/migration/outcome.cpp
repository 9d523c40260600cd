// Finds out whether a migration has ended, and how. This is the same in all phases.
#include "actors/inventory/both_ends.h"
#include "actors/migration/migration.h"

namespace actors {

using Code = ReasonCode;
using ports::DomainState;

void Migration::conclude(Context& context) {
  if (plan_.disk_move && concludes_with_disks(context)) return;
  if (evidence_.source.complete && evidence_.target.complete && (stats_ || found_ != Found::begun))
    return arrive(context);
  if (const auto* call = context.get<CallEnded>(); call && call->error)
    conclude(*call->error, context);
  if (const auto* no = context.get<ActFailed>(); no && no->unreachable && !is<phase::Restarting>())
    wait_for(*no->unreachable, context);
  if (const auto* search = context.get<Searched>()) {
    if (search->found_on) return taken(*search->found_on, context);
    if (search->ended_on) return stopped(*search->ended_on, search->shutoff, context);
    if (search->unreachable) return wait_for(*search->unreachable, context);
  }
  // libvirt does not tell whose job runs on the source. It is ours while our call runs. After the
  // switch, a new job needs a new start of the VM. It is not ours once the VM has rested there.
  if (const auto* status = context.get<Polled>();
      status && status->end == End::source && status->state) {
    const bool ours =
        call_ == Call::running || (call_ == Call::over_after_switch && !evidence_.started_on);
    if (source_rests_ == 2 && has_switched(source())) return taken(plan_.source, context);
    if (status->job && status->rest_on && !ours) return taken(*status->rest_on, context);
  }
  if (context.polled) conclude_from_poll(context);
}

// A call that was refused or never begun has moved nothing. So all events so far came from somebody
// else's migration, and we need no answer from an unreachable target.
void Migration::conclude(const reactor::Error& error, Context& context) {
  const bool not_begun = error.code == reactor::Errc::busy;
  if (!not_begun && error.code != reactor::Errc::refused) return;
  const bool unclear = !not_begun && is<phase::Recovering>() && !evidence_.target.handover_at;
  if (evidence_.was_complete(End::source) && (is<phase::Copying>() || unclear))
    return fail(context);
  if (not_begun) taken(plan_.source, context);
}

// If the VM runs only on its source while our call or libvirt's job is active, it has not moved
// yet. If libvirtd dies, a complete VM that its owner paused still shows `paused (migrating)`.
void Migration::conclude_from_poll(Context& context) {
  const DomainState from = source(), to = target();
  const bool restarting = is<phase::Restarting>();
  const auto& started_on = evidence_.started_on;
  const bool under_way = !restarting && (call_ == Call::running || evidence_.source.job);
  const bool paused = from == DomainState::paused_migrating && !evidence_.switched() &&
                      !evidence_.target.handover_at;
  if (found_ == Found::nowhere && (is_part(from) || is_part(to))) found_ = Found::under_way;
  context.polled = false;
  if (runs_here(to) && is_gone(from) && (restarting || started_on != End::target)) {
    // The answers may overtake the event with the statistics.
    if (stats_ || found_ != Found::begun || confirmed(Suspicion::arrived, context)) arrive(context);
  } else if ((runs_here(from) || paused) && is_gone(to) && !under_way) {
    fail(context);
  } else if (restarting) {
    context.polled = true;
  } else if (started_on && runs_here(started_on == End::source ? from : to) && !at_both(from, to)) {
    if (started_on == End::source) destroy_remains(context);
    taken(host(*started_on), context);
  } else if (at_both(from, to) && !evidence_.source.job) {
    if (confirmed(Suspicion::duplicate, context)) found_duplicate(context);
  } else if (nothing_left(from, to)) {
    if (suspected_ == Suspicion::nowhere || confirmed(Suspicion::lost, context))
      found_lost(context);
  } else {
    const bool runs = !has_switched(from) || to != DomainState::paused_migrating;
    if (under_way && runs && on_its_way(from, to)) unclear_since_ = context.now;
    suspected_ = Suspicion::none;
    context.polled = true;
  }
}

// The two hosts do not answer at the same moment. So a second poll must agree with the first.
bool Migration::confirmed(Suspicion suspicion, const Context& context) {
  if (std::exchange(suspected_, suspicion) == suspicion) return true;
  forget_poll();
  poll_soon(context);
  return false;
}

// True if a search has just found the VM on no other host. Otherwise starts a search.
bool Migration::searched(Context& context) {
  if (std::exchange(suspected_, Suspicion::lost) == Suspicion::nowhere) return true;
  context.ask(MigrationEffect::search);
  return false;
}

void Migration::wait_for(const HostId& third, Context& context) {
  const Reason why{.code = Code::may_run_elsewhere, .about = third.text};
  if (!broken()) return enter(phase::Recovering{}, why, context);
  if (reason_ != why) report(why, context);
}

// If the VM switched to postcopy or was restarted, our migration did not cause the second
// copy.
void Migration::found_duplicate(Context& context) {
  context.polled = true;
  if (is<phase::Duplicate>()) return;
  const bool may_be_ours = evidence_.may_be_ours_on_target() || plan_.method.paused == true;
  if (evidence_.switched() || evidence_.started_on || !may_be_ours)
    return taken(plan_.target, context);
  enter(phase::Duplicate{}, {.code = Code::runs_twice, .about = plan_.source.text}, context);
}

// The domain that ended on the target was this VM if the VM had left its source. libvirt never
// destroys the copy on the source.
void Migration::found_lost(Context& context) {
  const HostEvidence& there = evidence_.target;
  const bool lost_on_target = has_switched(source()) && is_gone(target());
  if (lost_on_target) evidence_.record_stop(End::target, there.shutoff, false);
  if (runs_in_part(target()) && evidence_.source.shutoff == ports::ShutoffReason::destroyed)
    evidence_.stop = {End::source, ports::ShutoffReason::destroyed};
  if (switches_off()) return end_by_operator(context);
  if (!evidence_.stop && !searched(context)) return;
  if (!evidence_.stop && evidence_.ended_on_target())
    evidence_.record_stop(End::target, there.shutoff, false);
  if (const auto stop = evidence_.stop) return stopped(host(stop->end), stop->how, context);

  const bool restarts = context.settings.on_lost == OnLost::restart;
  if (restarts && evidence_.vanished(Rebooted::unknown)) return;  // a later poll will tell
  // Only the target's own word can put it into quarantine.
  if (lost_on_target && (there.sent_events || there.domain_id != 0))
    context.ask(MigrationEffect::quarantine_target);
  const auto why_not = why_not_restart();
  evidence_.intervention = why_not.has_value();
  if (!restarts || why_not) return lose(restarts ? *why_not : cause_, context);
  enter(phase::Restarting{{}, context.now + context.settings.resume_timeout},
        {.code = Code::lost_restarting, .detail = cause_}, context);
  context.polled = true;
}

// After the switch, both hosts keep a definition, and then the VM could not start again. The host
// on which it ran last has its newest UEFI variables and TPM state, so that definition stays.
// Before the switch, the target may have an empty copy until our call has ended.
void Migration::end_by_operator(Context& context) {
  constexpr Duration kCleanUpTakes{10'000};
  const bool is_on_target = target() == DomainState::shut_off &&
                            (evidence_.target.ran || source() == DomainState::absent);
  const End last = is_on_target ? End::target : End::source;
  evidence_.stop = {last, ports::ShutoffReason::destroyed};
  const bool is_defined_twice = evidence_.switched() && source() == DomainState::shut_off &&
                                target() == DomainState::shut_off;
  if (is_defined_twice && !std::exchange(undefining_, true))
    context.ask(is_on_target ? MigrationEffect::undefine_at_source
                             : MigrationEffect::undefine_at_target);
  if (!ended_at_) ended_at_ = context.now;
  const bool is_clean = !is_defined_twice && call_ != Call::running && is_gone(target());
  if (!is_clean && context.now - *ended_at_ < kCleanUpTakes) return poll_soon(context);
  stopped(host(last), ports::ShutoffReason::destroyed, context);
}

std::optional<std::string> Migration::why_not_restart() const {
  if (found_ == Found::nowhere) return cause_;
  if (evidence_.was_complete(End::source))
    return "not started again, as it ended before it left its source: with its host, or because "
           "somebody ended it";
  if (evidence_.was_complete(End::target))
    return "not started again, as it ended after it had arrived";
  // Before the switch, the owner may have paused or ended the VM. And a target may lie.
  if (!evidence_.source.switched)
    return "not started again, as its source did not confirm that the VM had left it";
  if (evidence_.may_be_intentional()) return kMayBeIntentional;
  if (evidence_.source.paused || evidence_.target.paused)
    return "not started again, as its owner had paused it";
  return std::nullopt;
}

// Somebody stopped the VM, so it must not be started again. The migration is over when its remains
// are gone. If they do not go in time, the operator decides.
void Migration::stopped(const HostId& host, ports::ShutoffReason how, Context& context) {
  const bool remains = evidence_.source.state && evidence_.target.state &&
                       nothing_left(source(), target()) &&
                       (has_switched(source()) || runs_in_part(target()));
  if (!remains)
    return enter(phase::Finished{.result = Phase::ended, .ended_on = host},
                 {Code::ended_moving, {}, host.text, std::string{words_of(how)}}, context);
  if (!remains_since_) remains_since_ = context.now;
  if (destroy_remains(context) || !remains_too_long(context)) return;
  evidence_.intervention = true;
  lose(kMayBeIntentional, context);
}

// Destroys only a part that libvirt reports as failed. A part that still works may belong to
// another migration, because the host that reported the end may lie.
bool Migration::destroy_remains(Context& context) {
  const bool at_source = source() == DomainState::paused_postcopy_failed;
  const bool any = at_source || target() == DomainState::running_postcopy_failed;
  if (!any || std::exchange(destroying_, true)) return false;
  evidence_.runs_on.reset();  // nemuri ends this part, not a person
  context.ask(at_source ? MigrationEffect::destroy_at_source : MigrationEffect::destroy_at_target);
  return true;
}

bool Migration::remains_too_long(const Context& context) const {
  return remains_since_ && context.now - *remains_since_ >= context.settings.resume_timeout;
}

void Migration::arrive(Context& context) {
  if (is_paused_by_owner() && !is<phase::Duplicate>() && evidence_.may_be_ours_on_target())
    context.ask(MigrationEffect::suspend_target);
  phase_ = phase::Finished{.result = Phase::complete, .at = context.now};
  Reason why = arrival();
  if (stats_ && found_ == Found::begun) {
    why.code = Code::migration_complete;
    for (const auto value : {stats_->bytes / 1024, stats_->page_requests, stats_->dirty_pages_s})
      why.values.push_back(std::max(value, std::int64_t{0}));
  }
  report(std::move(why), context);
}

void Migration::fail(Context& context) {
  const Code code = is<phase::Restarting>() ? Code::vm_restarted : Code::migration_failed;
  enter(phase::Finished{Phase::failed},
        {code, {}, plan_.source.text, cause_.empty() ? "libvirt gave no reason" : cause_}, context);
}

void Migration::lose(std::string why, Context& context) {
  enter(phase::Finished{Phase::lost}, {.code = Code::lost, .detail = std::move(why)}, context);
}

void Migration::taken(const HostId& host, Context& context) {
  enter(phase::Finished{Phase::ended, host}, {Code::moved_by_operator, {}, host.text}, context);
}

}  // namespace actors
