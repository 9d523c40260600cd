// What a migration's record does when neither host has the complete VM: it asks the other hosts,
// and calls the VM lost, or starts it again on its source (`on_lost: restart`).
#include <algorithm>
#include <utility>

#include "actors/migration/both_ends.h"
#include "actors/migration/migration.h"

namespace actors {

using enum Phase;
using Code = ReasonCode;
using ports::DomainState;
using ports::Ending;

namespace {

constexpr auto kMayBeMeant = "not started again, as somebody may have ended or paused it";
constexpr auto kEndedAtSource =
    "not started again, as it ended before it left its source: with its host, or because somebody "
    "ended it";

}  // namespace

// True if the last search found the VM on no other host. Otherwise starts a search. Somebody may
// have moved the VM, so search before it counts as lost or is started again.
bool Migration::searched(Turn& turn) {
  if (std::exchange(nowhere_else_, false)) return true;
  turn.out.effects.push_back(MigrationEffect::search);
  return false;
}

void Migration::take(const Searched& event, Turn& turn) {
  nowhere_else_ = !event.found_on && !event.ended_on && !event.silent;
  may_be_meant_ = may_be_meant_ || event.old_end || event.ended_on;
  if (event.found_on) return taken(*event.found_on, turn);
  if (event.ended_on) return end(*event.ended_on, event.ending, turn);
  if (event.silent) return wait_for(*event.silent, turn);
  return source_ && target_ ? judge(turn) : doubt(turn.now);
}

void Migration::wait_for(const HostId& third, Turn& turn) {
  const Phase waits = phase_ == clearing ? clearing : stranded;
  const Reason why{.code = Code::may_run_elsewhere, .about = third.text};
  if (phase_ != waits || reason_ != why) move_to(waits, why, turn);
}

/// Ends the migration, because somebody else started or migrated the VM. `host`: where it is now.
void Migration::taken(const HostId& host, Turn& turn) {
  taken_to_ = host;
  ended_at_ = turn.now;
  move_to(ended, {.code = Code::moved_by_operator, .about = host.text}, turn);
}

void Migration::lose(Turn& turn) {
  if (has_switched(*source_) && is_gone(*target_)) endings_.target_was_the_vm();
  if (runs_in_part(*target_)) endings_.only_target_is_left();
  if (endings_.meant() && phase_ != clearing) return end(*endings_.meant(), turn);
  if (phase_ != clearing && !searched(turn)) return;
  if (ended_on_target()) endings_.target_was_the_vm();
  if (endings_.meant() && phase_ != clearing) return end(*endings_.meant(), turn);
  const bool restarts = turn.settings.on_lost == OnLost::restart && phase_ != clearing;
  if (restarts && endings_.vanished(Rebooted::unknown)) return;  // a later look will tell
  // Avoid a target that lost the VM, but only if the target itself showed that the VM was there.
  const bool was_at_target = target_spoke_ || target_run_ != 0;
  if (has_switched(*source_) && is_gone(*target_) && was_at_target && phase_ != clearing)
    turn.out.effects.push_back(MigrationEffect::shun_target);
  const auto why_not = why_not_again();
  may_be_meant_ = why_not.has_value();
  if (restarts && !why_not) {
    move_to(clearing, {.code = Code::lost_started_anew, .detail = detail_}, turn);
    recovery_ = {};  // now only measures how long nothing can be done
    return clear(*source_, *target_, turn);
  }
  if (restarts) detail_ = *why_not;
  ended_at_ = turn.now;
  move_to(lost, {.code = Code::lost, .detail = detail_}, turn);
}

// Ignores what the source reports. A lying source could make nemuri choose an old definition on the
// target.
bool Migration::may_have_arrived() const {
  return resumed_at_ || endings_.target_unheard();
}

// libvirt removes the source's definition only when the target has the complete VM. Our migration
// defines the VM on the target before the VM runs there.
bool Migration::ended_on_target() const {
  const auto& meant = endings_.meant();
  const bool there = meant && meant->end == End::target;
  const bool left = source_ == DomainState::absent;
  return (left || there) && may_have_arrived() && target_ == DomainState::shut_off &&
         (phase_ != ended || reason_.about == plan_.target.text);
}

std::optional<std::string> Migration::why_not_again() const {
  if (!seen_) return detail_;
  if (not_yet_switched()) return kEndedAtSource;
  if (was_complete(End::target)) return "not started again, as it ended after it had arrived";
  // Before the switch, the owner may have paused or ended the VM. And a target may lie.
  if (!source_switched_ && phase_ != clearing)
    return "not started again, as its source did not confirm that the VM had left it";
  if (may_be_meant_ || endings_.may_be_meant(*source_, *target_)) return kMayBeMeant;
  if (owner_paused_ || paused_there_) return "not started again, as its owner had paused it";
  return std::nullopt;
}

// Somebody ended the VM, so it must not be started again. The migration is over when its remains
// are gone. If they do not go in time, the operator decides.
void Migration::end(const HostId& host, Ending how, Turn& turn) {
  const bool remains = source_ && target_ && nothing_left(*source_, *target_) &&
                       (has_switched(*source_) || runs_in_part(*target_));
  if (!remains) {
    ended_at_ = turn.now;
    const std::string words{words_of(how)};
    return move_to(ended, {.code = Code::ended_moving, .about = host.text, .detail = words}, turn);
  }
  if (!remains_since_) remains_since_ = turn.now;
  if (failed_part() && !destroying_) return destroy_remains(turn);
  if (!remains_too_long(turn)) return;
  may_be_meant_ = true;
  ended_at_ = turn.now;
  move_to(lost, {.code = Code::lost, .detail = kMayBeMeant}, turn);
}

bool Migration::remains_too_long(const Turn& turn) const {
  return remains_since_ && turn.now - *remains_since_ >= turn.settings.resume_limit;
}

std::optional<End> Migration::failed_part() const {
  if (source_ == DomainState::paused_postcopy_failed) return End::source;
  if (target_ == DomainState::running_postcopy_failed) return End::target;
  return std::nullopt;
}

// Destroys only a part that libvirt reports as failed. A part that still works may belong to
// another migration, because the host that reported the end may lie.
void Migration::destroy_remains(Turn& turn) {
  const auto part = failed_part();
  if (!part || std::exchange(destroying_, true)) return;
  endings_.stands_still();  // nemuri ends this part, not a person
  turn.out.effects.push_back(part == End::source ? MigrationEffect::destroy_at_source
                                                 : MigrationEffect::destroy_at_target);
}

void Migration::end(const Endings::Meant& meant, Turn& turn) {
  end(meant.end == End::source ? plan_.source : plan_.target, meant.how, turn);
}

void Migration::checked(const DefinitionKept& event, Turn& turn) {
  if (event.none) {
    ended_at_ = turn.now;
    return move_to(lost, {.code = Code::lost, .detail = *event.error}, turn);
  }
  if (event.error) return;  // the next look checks again
  clearing_.found_definition();
  doubt(turn.now);
}

// True if somebody migrates the VM again, or another VM with its UUID. Those parts look like
// remains. But remains are on one host only, never swap source and target, and never reappear.
bool Migration::migrates_anew(DomainState source, DomainState target) const {
  const auto is_new = [&](End end) { return clearing_.was_empty(end) || anew_ == end; };
  const bool leaves = (runs_here(source) && source_job_) || (runs_here(target) && target_job_);
  const bool other_side = has_switched(target) || runs_in_part(source);
  return leaves || other_side || (is_part(source) && is_part(target)) ||
         (has_switched(source) && is_new(End::source)) || (is_part(target) && is_new(End::target));
}

// Continues the restart of a lost VM, unless a person has intervened. One sign of a person: the VM
// was started and then shut down. Another sign: the VM ran on the target and its definition is gone
// there, because nemuri removes no definition.
void Migration::clear(DomainState source, DomainState target, Turn& turn) {
  if (at_both(source, target) || migrates_anew(source, target))
    return taken(is_gone(target) ? plan_.source : plan_.target, turn);
  if (endings_.meant()) return end(*endings_.meant(), turn);
  const Ending how = endings_.at(End::source);
  const bool meant = how == Ending::saved || how == Ending::shut_down;
  if (is_gone(source) && meant) return end(plan_.source, how, turn);
  if (clearing_.must_wait(turn.now, source, target)) {
    look_at_ = std::min(look_at_, turn.now + Clearing::kForDelayedCommands);
    return forget_looks();
  }
  const bool undefined = resumed_at_ && target_run_ != 0 && target == DomainState::absent &&
                         source == DomainState::shut_off;
  if (may_be_meant_ || undefined || clearing_.may_be_meant(End::source, source, how) ||
      clearing_.may_be_meant(End::target, target, endings_.at(End::target))) {
    detail_ = kMayBeMeant;
    return lose(turn);
  }
  if (is_gone(source) && is_gone(target) && clearing_.has_definition() && !searched(turn)) return;
  for (const ClearingStep step : clearing_.looked(source, target))
    take_step(step, turn);
  forget_looks();
}

void Migration::take_step(ClearingStep step, Turn& turn) {
  const auto ask = [&](MigrationEffect effect) { turn.out.effects.push_back(effect); };
  switch (step) {
    case ClearingStep::check_definition:
      // Prefer the definition in the source's remains: a disk may have changed after we saved ours.
      return ask(has_switched(*source_) ? MigrationEffect::keep_definition
                                        : MigrationEffect::check_definition);
    case ClearingStep::destroy_at_source: return ask(MigrationEffect::destroy_at_source);
    case ClearingStep::destroy_at_target:
      endings_.stands_still();  // nemuri ends it, not a person
      return ask(MigrationEffect::destroy_at_target);
    case ClearingStep::start_at_source: return ask(MigrationEffect::start_at_source);
    case ClearingStep::give_up: return lose(turn);
  }
}

void Migration::take(const Destroyed&, Turn& turn) {
  if (phase_ != clearing) return;
  clearing_.destroy_ended(turn.now);
  clearing_.destroyed();
}

// A destroy that fails after the time limit is the last one. An earlier failure does not end the
// tries, because its cause may be gone by the next look.
void Migration::take(const NotCleared& event, Turn& turn) {
  const bool sent = event.code != reactor::Errc::busy;
  const bool waits = event.silent && phase_ != clearing;
  if (waits) wait_for(*event.silent, turn);
  if (!sent || waits) remains_since_.reset();  // waiting for Redis or a host has no time limit
  if (event.act == ports::DomainAct::destroy) destroying_ = remains_too_long(turn);
  if (remains_too_long(turn)) doubt(turn.now);
  if (phase_ != clearing) return;
  if (sent) detail_ = event.why;
  if (sent && event.act == ports::DomainAct::destroy) clearing_.destroy_ended(turn.now);
  clearing_.failed(event.act, event.code);
}

}  // namespace actors
