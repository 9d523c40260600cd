// What a migration's record does when the events are not clear: it looks at the VM on both hosts,
// decides from the two states, and repairs a broken postcopy.
#include <algorithm>
#include <utility>

#include "actors/migration/both_ends.h"
#include "actors/migration/migration.h"

namespace actors {

using enum Phase;
using Code = ReasonCode;
using ports::DomainState;
using reactor::Instant;

namespace {

constexpr std::int64_t kSwitches = 10;
constexpr std::int64_t kStrandedLooks = 10;  // a stranded VM is checked ten times less often

}  // namespace

// A new domain id means that the old domain ended, and somebody started the VM again.
void Migration::note_run(const Looked& event) {
  std::int64_t& run = event.end == End::source ? source_run_ : target_run_;
  if (event.run != 0 && run != 0 && event.run != run) note_start(event.end);
  if (event.run != 0) run = event.run;
}

void Migration::take(const StartedElsewhere& event, Turn& turn) {
  may_be_meant_ = true;
  if (ran_on_) return;
  ran_on_ = event.host;
  turn.out.effects.push_back(MigrationEffect::save_third_host);
}

void Migration::take(const Looked& event, Turn& turn) {
  (event.end == End::source ? source_ : target_) = event.state;
  note_run(event);
  (event.end == End::source ? source_job_ : target_job_) = event.job;
  if (source_ && has_switched(*source_)) left_ = source_switched_ = true;
  if (target_ && runs_in_part(*target_)) left_ = true;
  if (target_ == DomainState::running_postcopy && phase_ != clearing) endings_.runs_on(End::target);
  endings_.looked(event, was_complete(event.end));
  const bool rests = event.end == End::source && !event.job && phase_ != clearing;
  if (rests && event.state == DomainState::paused) owner_paused_ = true;  // the event was missed
  // Do not wait for the target's answer, which may never come.
  if (rests && owner_paused_ && event.state == DomainState::running_canceled)
    turn.out.effects.push_back(MigrationEffect::suspend_source);
  if (event.end == End::source && leaves_anew(event)) return taken(plan_.source, turn);
  if (event.end == End::source && may_go_elsewhere(event)) return taken(*event.rest_on, turn);
  if (source_ && target_) judge(turn);
}

// True if the source's job may be somebody else's migration to a third host. Ours has then failed
// unnoticed, and our target may lie. libvirt does not tell where a job sends the VM. But the job is
// ours while our call runs. After the switch, a new job needs a new start of the VM.
bool Migration::may_go_elsewhere(const Looked& source) const {
  const bool ours = !call_ended_ || (switched_in_call_ && !anew_);
  return source.job && source.rest_on && !ours;
}

// True if somebody else began a new postcopy from the source. Our own migration is over once the
// complete VM is on the source without a job, whatever the target reports. One look may miss the
// job, so two looks in a row must show this.
bool Migration::leaves_anew(const Looked& source) {
  if (!source.state) return false;
  if (rests_ < 2) rests_ = call_ended_ && runs_here(*source.state) && !source.job ? rests_ + 1 : 0;
  return rests_ == 2 && has_switched(*source.state);
}

// Always asks both hosts, so that judge() never mixes old and new states.
void Migration::look(Turn& turn) {
  const bool rarely = (phase_ == stranded && !recovery_.at_work()) || phase_ == clearing;
  look_at_ = turn.now + turn.settings.look_again * (rarely ? kStrandedLooks : 1);
  forget_looks();
  turn.out.effects.push_back(MigrationEffect::look_at_source);
  turn.out.effects.push_back(MigrationEffect::look_at_target);
  const Duration doubted = turn.now - *doubt_since_;
  if (doubted < turn.settings.doubt_limit || is_apart(phase_) || phase_ == preparing) return;
  // An owner's pause looks like the pause before the switch. So after our abort, report a broken
  // postcopy only if a host showed the switch.
  const bool given_up = aborted_ && !left_ && !source_switched_ && !source_gone_;
  const Code code = not_yet_switched() || given_up ? Code::in_doubt : Code::broken_in_postcopy;
  move_to(
      stranded,
      {.code = code, .values = {doubted.count()}, .about = plan_.source.text, .detail = detail_},
      turn);
}

// Decides from the states of both hosts. If the VM runs only on its source while our call or
// libvirt's job is active, it has not moved yet. In phase `clearing`, it was started there again.
void Migration::judge(Turn& turn) {
  const DomainState source = *source_, target = state_at_target();
  const bool under_way = phase_ != clearing && (!call_ended_ || source_job_);
  const bool by_hand = anew_ == End::target && phase_ != clearing;  // its owner started it there
  if (runs_here(target) && is_gone(source) && !by_hand) return arrive(turn);
  if (is_whole_at_source() && is_gone(target) && !under_way) return stay(turn);
  const bool starts_there = target == DomainState::paused_migrating && !target_job_;
  if (phase_ == clearing) return clear(source, starts_there ? DomainState::paused : target, turn);
  if (anew_ && runs_here(*anew_ == End::source ? source : target) && !at_both(source, target)) {
    if (anew_ == End::source) destroy_remains(turn);
    return taken(*anew_ == End::source ? plan_.source : plan_.target, turn);
  }
  const bool twice = at_both(source, target) && !source_job_;
  const bool was_twice = std::exchange(twice_once_, twice);
  if (twice) return was_twice ? part(target, turn) : look_anew(turn.now);
  seen_ = seen_ || is_part(source) || is_part(target);
  const bool was_lost = std::exchange(lost_once_, nothing_left(source, target));
  if (!lost_once_) nowhere_else_ = false;
  if (lost_once_) return was_lost ? lose(turn) : look_anew(turn.now);
  catch_up(source, target, turn);
  if (goes_on_copying())
    move_to(copying, {.code = Code::looked, .about = plan_.source.text, .detail = "copying"}, turn);
  const bool runs = !has_switched(source) || target != DomainState::paused_migrating;
  if (under_way && runs && on_its_way(source, target)) doubt_since_ = turn.now;
  if (call_ended_ && phase_ == copying && source_job_) switch_unwatched(turn);
  if (ran_on_ && phase_ == stranded && are_halves(source, target)) return refuse_repair(turn);
  const bool unsure = endings_.target_unheard() || recovery_.tries() > 0;
  // In an adopted migration, a working copy on the target may belong to another source.
  const BothEnds ends{source, target, source_job_, unsure && !adopted_};
  if (is_apart(phase_)) take_step(recovery_.looked(turn.now, turn.settings, ends), turn);
}

// The copy on the third host may have written to the disks. The memory in this migration would then
// be too old.
void Migration::refuse_repair(Turn& turn) {
  const Reason why{.code = Code::ran_meanwhile, .about = ran_on_->text};
  if (reason_ != why) move_to(stranded, why, turn);
  // Save again, in case Redis was unreachable the first time.
  turn.out.effects.push_back(MigrationEffect::save_third_host);
}

// If a paused VM is saved and restored after it has arrived, libvirt reports it as migrating.
DomainState Migration::state_at_target() const {
  const bool restored = target_ == DomainState::paused_migrating && !target_job_;
  return restored && source_ == DomainState::absent ? DomainState::paused : *target_;
}

// If libvirtd dies during a migration, a VM that its owner paused still shows `paused (migrating)`,
// although it is complete.
bool Migration::is_whole_at_source() const {
  const bool paused = source_ == DomainState::paused_migrating && !left_ && !resumed_at_;
  return runs_here(*source_) || (paused && phase_ != clearing);
}

// The call that would have switched this migration is gone, and a postcopy is very slow before the
// switch. libvirt refuses if this is no postcopy or has not begun to copy, so try several times.
// For a paused VM, the driver does not switch. It only asks who paused the VM.
void Migration::switch_unwatched(Turn& turn) {
  const bool slow = mode(turn.settings) == ports::MigrationMode::postcopy && switches_ < kSwitches;
  const bool paused = source_ == DomainState::paused_migrating && !owner_paused_;
  if (slow) ++switches_;
  if (slow || paused) turn.out.effects.push_back(MigrationEffect::switch_over);
}

// True if the migration counts as stranded, but the source now shows that it is still copying.
bool Migration::goes_on_copying() const {
  return phase_ == stranded && runs_here(*source_) && source_job_;
}

// Advances the phase to match the hosts' states, in case events were missed.
void Migration::catch_up(DomainState source, DomainState target, Turn& turn) {
  if (has_switched(source) && phase_ == copying)
    move_to(switched, {.code = Code::looked, .about = plan_.source.text, .detail = "switched"},
            turn);
  if (runs_in_part(target) && (phase_ == copying || phase_ == switched))
    move_to(resumed, {.code = Code::looked, .about = plan_.target.text, .detail = "resumed"}, turn);
}

void Migration::take_step(RecoveryStep step, Turn& turn) {
  const std::int64_t limit = turn.settings.resume_limit.count();
  const std::int64_t waited = recovery_.half_open_for(turn.now).count();
  switch (step) {
    case RecoveryStep::wait: return;
    case RecoveryStep::resume: return resume(turn);
    case RecoveryStep::tell_stuck:
      return say({.code = Code::resume_stuck, .values = {limit}}, turn);
    case RecoveryStep::tell_slow:
      return move_to(recovering, {.code = Code::resume_slow, .values = {limit}}, turn);
    case RecoveryStep::give_up:
      return say({.code = Code::needs_operator, .values = {recovery_.tries()}}, turn);
    case RecoveryStep::tell_waits:
      return say({.code = Code::waits_for_nothing, .values = {limit}}, turn);
    case RecoveryStep::tell_half_open:
      return say({.code = Code::half_open, .values = {waited}}, turn);
    case RecoveryStep::end_incoming: return end_incoming(turn);
    case RecoveryStep::pause_and_end: end_incoming(turn); break;
    case RecoveryStep::pause_source: break;
  }
  turn.out.effects.push_back(MigrationEffect::pause_source);
}

// The order may be repeated, but the tail reports it once.
void Migration::end_incoming(Turn& turn) {
  const std::int64_t waited = recovery_.half_open_for(turn.now).count();
  if (recovery_.orders() == 1) say({.code = Code::half_open_ended, .values = {waited}}, turn);
  turn.out.effects.push_back(MigrationEffect::end_incoming);
}

/// Reports news about the target. The phase becomes `stranded`, unless it is `clearing`.
void Migration::say(Reason reason, Turn& turn) {
  const Phase same = phase_ == clearing ? clearing : stranded;
  reason.about = plan_.target.text;
  move_to(same, std::move(reason), turn);
}

void Migration::resume(Turn& turn) {
  move_to(recovering,
          {.code = Code::resuming, .values = {recovery_.tries(), turn.settings.resume_tries}},
          turn);
  turn.out.effects.push_back(MigrationEffect::resume);
}

// Two running copies can destroy the VM's disk. libvirt continues with the copy on the source, so
// suspend the one on the target. If somebody resumes that copy later, leave it alone. If the VM
// has switched to postcopy, or was started again, our migration did not cause the second copy.
void Migration::part(DomainState target, Turn& turn) {
  if (!twice_ && (left_ || anew_ || !target_may_have_copy())) return taken(plan_.target, turn);
  if (!std::exchange(twice_, true))
    move_to(stranded, {.code = Code::runs_twice, .about = plan_.source.text}, turn);
  parted_ = parted_ || target == DomainState::paused;
  if (!parted_) turn.out.effects.push_back(MigrationEffect::suspend_target);
}

void Migration::look_anew(Instant now) {
  forget_looks();
  doubt(now);
}

void Migration::doubt(Instant now) {
  if (!doubt_since_ || *doubt_since_ > now) doubt_since_ = now;
  look_at_ = std::min(look_at_, now);
}

// The answer to a look may overtake the event with the statistics. If they are missing, look once
// more before finishing.
void Migration::arrive(Turn& turn) {
  const bool was_there = std::exchange(there_once_, true);
  return stats_ || adopted_ || was_there ? finish(turn) : look_anew(turn.now);
}

}  // namespace actors
