#include "actors/migration/migration.h"

#include <algorithm>
#include <utility>

#include "reactor/invariant.h"

namespace actors {

using enum Phase;
using Code = ReasonCode;
using ports::DomainState;
using ports::Ending;
using ports::News;
using reactor::Instant;

namespace {

constexpr std::int64_t kKibPerGib = 1024LL * 1024;
constexpr Duration kActAgain{10'000};  // repeat a request after this time, as it may be lost

/// How a domain ended. None: this news is not about an end.
constexpr std::optional<Ending> ending_of(News news) {
  switch (news) {
    case News::shut_down: return Ending::shut_down;
    case News::destroyed: return Ending::destroyed;
    case News::saved: return Ending::saved;
    case News::crashed: return Ending::crashed;
    case News::stopped: return Ending::unknown;
    default: return std::nullopt;
  }
}

}  // namespace

Migration Migration::adopted(MigrationPlan plan, Found how, Instant now, bool ended) {
  Migration found{std::move(plan)};
  found.phase_ = copying;
  found.seen_ = how != Found::nowhere;
  found.adopted_ = true;
  found.plan_.mode = ports::MigrationMode::precopy;
  found.began_at_ = now;
  found.call_ended_ = true;
  found.endings_.unheard(End::target);
  if (ended || how == Found::ended)
    found.endings_.looked({End::target, DomainState::shut_off, false, Ending::destroyed}, false);
  found.reason_ = {.code = how == Found::under_way ? Code::adopted : Code::adopted_kept,
                   .about = found.plan_.source.text,
                   .detail = found.plan_.target.text};
  found.detail_ =
      how == Found::nowhere
          ? "it ended, or its guest did, while no controller was there"
          : "this controller did not begin the migration, so it does not know the cause";
  found.doubt(now);
  return found;
}

MigrationOutcome Migration::on(Instant now, const MigrationSettings& settings,
                               const MigrationEvent& event) {
  Turn turn{now, settings};
  if (over()) return turn.out;
  std::visit([&](const auto& known) { take(known, turn); }, event);
  return std::move(turn.out);
}

void Migration::take(const Begin&, Turn& turn) {
  began_at_ = turn.now;
  turn.out.effects.push_back(MigrationEffect::keep_definition);
}

void Migration::take(const DefinitionKept& event, Turn& turn) {
  if (phase_ == clearing) return checked(event, turn);
  if (phase_ != preparing) return;
  if (event.error) {
    detail_ = *event.error;
    return stay(turn);
  }
  move_to(copying, {.code = Code::definition_kept}, turn);
  turn.out.effects.push_back(MigrationEffect::call);
}

// After an error the migration may still complete (libvirt.md §2 C2, C3), so check both hosts. If
// we stopped it ourselves, detail_ already has the reason.
void Migration::take(const CallEnded& event, Turn& turn) {
  call_ended_ = true;
  switched_in_call_ = source_switched_;
  if (event.error && !aborted_) detail_ = event.error->detail;
  if (event.error && event.error->code == reactor::Errc::vanished) endings_.ended_connected();
  const bool not_begun = event.error && event.error->code == reactor::Errc::busy;
  const bool refused = event.error && event.error->code == reactor::Errc::refused;
  if ((not_begun || refused) && phase_ == copying && !stopped_at_) return stay(turn);
  // A refused call has moved nothing, so we need no answer from a silent target.
  if (refused && phase_ == stranded && not_yet_switched() && !resumed_at_ && !twice_)
    return stay(turn);
  if (not_begun)
    return taken(plan_.source, turn);  // the events came from somebody else's migration
  doubt(turn.now);
}

// After an error the migration may still continue, so check both hosts.
void Migration::take(const ResumeEnded& event, Turn& turn) {
  if (event.error && recovery_.resuming()) {
    const std::int64_t attempt = recovery_.tries();  // failed() may lower this count
    recovery_.failed(turn.now, turn.settings, event.error->code != reactor::Errc::busy);
    move_to(stranded,
            {.code = Code::resume_failed,
             .values = {attempt, turn.settings.resume_tries},
             .detail = event.error->detail},
            turn);
  }
  doubt(turn.now);
}

// Check both hosts at once: if the connection was closed, the target now reports the failure.
void Migration::take(const IncomingEnded& event, Turn& turn) {
  if (phase_ != stranded || (event.answered && recovery_.is_old(event.order))) return;
  if (event.why_not && recovery_.orders() > 0 && !recovery_.operator_told())
    say({.code = Code::not_ended, .detail = *event.why_not}, turn);
  if (event.answered) {
    recovery_.answered(!event.why_not);
  } else {
    recovery_.order_lost();
  }
  doubt(turn.now);
}

void Migration::take(const Heard& event, Turn& turn) {
  if (event.end == End::source) {
    source_says(event.news, turn);
  } else {
    target_says(event.news, turn);
  }
  if (!over() && has_all_ && source_gone_ && (stats_ || adopted_)) finish(turn);
}

void Migration::source_says(News news, Turn& turn) {
  const bool stopped = news == News::suspended_migrating || news == News::suspended_postcopy;
  if (stopped && !stopped_at_) stopped_at_ = turn.now;
  if (news == News::suspended_postcopy) source_switched_ = true;
  if (news == News::suspended_postcopy && phase_ == copying)
    move_to(switched, {.code = Code::news_heard, .about = plan_.source.text, .detail = "switched"},
            turn);
  if (news == News::stopped_migrated) source_gone_ = true;
  note_pause(news, turn);
  const auto ending = news == News::stopped_failed ? Ending::crashed : ending_of(news);
  if (ending) endings_.heard(End::source, *ending, was_complete(End::source));
  if (ending == Ending::saved) owner_paused_ = false;  // libvirt pauses a VM to save it
  if (news == News::started) note_start(End::source);
  if (restarted_ && ending && ending != Ending::crashed) may_be_meant_ = true;
  const bool anew = news == News::started && phase_ == clearing;
  restarted_ = restarted_ || anew;
  if (anew) endings_.runs_on(End::source);
  const bool unwatched = news == News::suspended_migrating && call_ended_;
  if (news == News::postcopy_failed_source || ending || anew || unwatched) doubt(turn.now);
}

// If somebody pauses a VM during its migration, libvirt lets it run again at the end. So abort the
// migration, and later pause the VM again wherever it is. At first, libvirt reports the owner's
// pause as if the migration had caused it.
void Migration::note_pause(News news, Turn& turn) {
  if (news == News::resumed || news == News::started) owner_paused_ = false;
  if (news != News::suspended || source_switched_ || phase_ == clearing) return;
  aborted_ = true;
  detail_ = "its owner paused it";
  if (!std::exchange(owner_paused_, true)) turn.out.effects.push_back(MigrationEffect::abort);
}

void Migration::target_says(News news, Turn& turn) {
  const bool runs = news == News::resumed_postcopy || news == News::resumed_migrated;
  if (runs && !resumed_at_) resumed_at_ = turn.now;
  if (runs || news == News::started) endings_.runs_on(End::target);
  if (news == News::started) note_start(End::target);
  target_spoke_ = true;
  if (news == News::suspended || news == News::resumed) paused_there_ = news == News::suspended;
  if (news == News::resumed) owner_paused_ = false;
  if (news == News::postcopy_failed_target) endings_.stands_still();
  if (news == News::resumed_postcopy && (phase_ == copying || phase_ == switched))
    move_to(resumed, {.code = Code::news_heard, .about = plan_.target.text, .detail = "resumed"},
            turn);
  if (news == News::resumed_migrated) {
    has_all_ = true;
    look_at_ = turn.now + turn.settings.look_again;  // the source's last event may get lost
    if (!doubt_since_) doubt_since_ = look_at_;
  }
  const auto ending = ending_of(news);
  if (ending) endings_.heard(End::target, *ending, was_complete(End::target));
  if (ending) has_all_ = false;  // the next check shows what is left
  const bool bad = news == News::postcopy_failed_target || news == News::stopped_failed;
  if (bad || ending) doubt(turn.now);
}

// The source reports "migrated" only when the target has everything.
bool Migration::was_complete(End end) const {
  return end == End::source ? not_yet_switched() : has_all_ || source_gone_;
}

bool Migration::not_yet_switched() const {
  return !left_ && !stopped_at_ && phase_ != clearing;
}

// A start on the target is never overwritten, so that the source cannot make it look like an
// arrival.
void Migration::note_start(End end) {
  if (anew_ != End::target) anew_ = end;
}

void Migration::take(const Counted& event, Turn& turn) {
  stats_ = event.stats;
  if (has_all_ && source_gone_) finish(turn);
}

void Migration::take(const EndUnlinked& event, Turn& turn) {
  endings_.unheard(event.end);
  if (phase_ == clearing) clearing_.unheard(event.end);
  doubt(turn.now);
}

// libvirt reports nothing if QEMU hangs in the switch, so the switch has a time limit.
void Migration::take(const reactor::Tick&, Turn& turn) {
  keep_to_limit(turn);
  const bool hangs = stopped_at_ && turn.now - *stopped_at_ >= turn.settings.doubt_limit;
  if (phase_ == switched && hangs && !doubt_since_) doubt(turn.now);
  const bool left_to_operator = twice_ || reason_.code == Code::ran_meanwhile;
  if (is_apart(phase_) && !left_to_operator)
    take_step(recovery_.waited(turn.now, turn.settings), turn);
  if (doubt_since_ && turn.now >= look_at_) look(turn);
}

// Aborts or switches a precopy that exceeds its time limit. If a postcopy does not switch in time,
// we only report it: libvirt cannot abort a migration while the source waits for the target's QEMU
// to start.
void Migration::keep_to_limit(Turn& turn) {
  if (phase_ != copying || left_) return;
  const Duration limit =
      plan_.mode == ports::MigrationMode::postcopy
          ? turn.settings.doubt_limit
          : turn.settings.precopy_limit_per_gib * plan_.memory.count / kKibPerGib;
  const Instant due = limit_at_.value_or(began_at_ + limit);
  if (turn.now < due) return;
  const bool first = !std::exchange(limit_at_, turn.now + kActAgain);
  if (is_switched(plan_.mode)) {
    const Reason late{
        .code = Code::switch_late, .values = {limit.count()}, .about = plan_.target.text};
    if (first) move_to(copying, late, turn);
    return;
  }
  if (mode(turn.settings) != ports::MigrationMode::precopy_then_postcopy)
    return give_up(limit, turn);
  turn.out.effects.push_back(MigrationEffect::switch_over);
  if (first) move_to(copying, {.code = Code::switched_at_limit, .values = {limit.count()}}, turn);
}

void Migration::give_up(Duration limit, Turn& turn) {
  aborted_ = true;
  detail_ = to_text({.code = Code::precopy_too_long, .values = {limit.count()}});
  turn.out.effects.push_back(MigrationEffect::abort);
}

// We do not know the mode of an adopted migration, so the current setting applies.
ports::MigrationMode Migration::mode(const MigrationSettings& settings) const {
  return adopted_ ? settings.mode : plan_.mode;
}

// False if we watched the target and nothing arrived, or if a person has started or paused the VM
// there. A VM on the target is then not ours to pause, whatever the source says.
bool Migration::target_may_have_copy() const {
  if (target_ && runs_here(*target_) && target_ != ports::DomainState::running_migrated)
    return false;
  return target_spoke_ || endings_.target_unheard() || adopted_;
}

void Migration::finish(Turn& turn) {
  ended_at_ = turn.now;
  if (owner_paused_ && !twice_ && target_may_have_copy())
    turn.out.effects.push_back(MigrationEffect::suspend_target);
  move_to(complete, stats_ && !adopted_ ? summary() : arrival(), turn);
}

void Migration::stay(Turn& turn) {
  ended_at_ = turn.now;
  const std::string why = detail_.empty() ? "libvirt gave no reason" : detail_;
  const bool anew = phase_ == clearing;
  move_to(stayed,
          {.code = anew ? Code::started_anew : Code::migration_failed,
           .about = plan_.source.text,
           .detail = why},
          turn);
}

void Migration::move_to(Phase to, Reason reason, Turn& turn) {
  INVARIANT(may_follow(phase_, to));
  reason_ = reason;
  turn.out.changes.push_back({phase_, to, std::move(reason)});
  phase_ = to;  // only move_to() changes the phase
  left_ = left_ || to == switched || to == resumed;
}

// The time from the source's stop event to the target's start event. QEMU's own figure is wrong
// for postcopy (libvirt.md §1). 0: one of the events was missed.
Duration Migration::downtime() const {
  if (!stopped_at_ || !resumed_at_) return Duration{0};
  return std::max(*resumed_at_ - *stopped_at_, Duration{0});
}

Reason Migration::arrival() const {
  if (adopted_) return {.code = Code::adopted_arrived, .about = plan_.target.text};
  return {.code = Code::moved_in,
          .values = {downtime().count(), total().count()},
          .about = plan_.target.text};
}

Reason Migration::summary() const {
  const ports::MigrationStats& stats = *stats_;
  const auto told = [](std::int64_t value) { return std::max(value, std::int64_t{0}); };
  const std::int64_t kib = told(stats.bytes) / 1024;
  return {.code = Code::migration_complete,
          .values = {downtime().count(), total().count(), kib, told(stats.page_requests),
                     told(stats.dirty_pages_s)},
          .about = plan_.target.text};
}

}  // namespace actors
