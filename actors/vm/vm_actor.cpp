#include "actors/vm/vm_actor.h"

#include <algorithm>
#include <utility>

#include "actors/base/backoff.h"
#include "reactor/invariant.h"

namespace actors {

using enum VmState;
using enum ReasonCode;
using reactor::Instant;
using reactor::Tick;

namespace {

constexpr std::int64_t kMostFailures = 16;  // more are not counted: the pause is at its longest
constexpr std::int64_t kMcoresPerPct = 10;  // of one vCPU
constexpr Duration kShutsDownWithin{300'000};

bool has_target(VmState state) {
  return state == pending || state == waiting || state == moving || state == stranded;
}

/// Returns the reason's code if it raises an alert.
std::optional<ReasonCode> alarm_in(const std::optional<Reason>& why) {
  const bool alarms = why && (why->code == runs_on_both || why->code == broken_by_owner);
  return alarms ? std::optional{why->code} : std::nullopt;
}

}  // namespace

struct VmActor::Turn {
  Instant now;
  const Settings& settings;
  const VmEvent& event;

  template <class T>
  const T* get() const {
    return std::get_if<T>(&event);
  }
};

std::optional<VmChanged> VmActor::on(Instant now, const Settings& settings, const VmEvent& event) {
  Turn turn{now, settings, event};
  if (state_ == gone) return std::nullopt;
  const auto alarm = alarm_in(unmovable_);
  note(turn);
  Next next = step(turn);
  if (!next && state_ == unmanaged && unmovable_ && alarm != alarm_in(unmovable_))
    next = Step{unmanaged, *unmovable_};  // the state stays, but people must hear of this
  if (!next) return std::nullopt;
  INVARIANT(next->to != unmanaged || at_rest());
  VmChanged change{state_, next->to, std::move(next->reason)};
  if (state_ == next->to) return change;
  state_ = next->to;  // only here, so that every change is recorded
  since_ = now;
  slot_ = state_ == moving ? Slot::held : Slot::none;
  if (!has_target(state_)) target_ = {};
  if (state_ != pending) refused_.reset();
  if (!listens()) average_.reset();
  return change;
}

// Remembers these events in every state, so that none is lost when the state changes.
void VmActor::note(const Turn& turn) {
  if (const auto* terms = turn.get<StayTerms>()) {
    terms_ = *terms;
    manual_until_ = std::min(manual_until_, turn.now + terms_.manual_hold);
  }
  if (const auto* no = turn.get<Refused>(); no && no->why.code == not_stopped) stop_until_ = {};
  if (const auto* measure = turn.get<Measure>()) {
    average_ = measure->average;
    vcpus_ = measure->vcpus;
  }
  if (const auto* movable = turn.get<Movable>()) {
    unmovable_ = movable->why_not;
    listed_ = true;
  }
}

// First the events that mean the same in every state. The switch has no `default:`, so that a new
// state does not compile until it is handled here.
VmActor::Next VmActor::step(Turn& turn) {
  if (Next next = on_anywhere(turn)) return next;
  switch (state_) {
    case unknown: return on_unknown();
    case running: return on_running(turn);
    case pending: return on_pending(turn);
    case waiting: return on_waiting(turn);
    case moving:
    case stranded: return on_moving(turn);
    case unmanaged: return on_unmanaged(turn);
    case gone: return {};
  }
  INVARIANT(false);
}

VmActor::Next VmActor::on_anywhere(Turn& turn) {
  if (const auto* vanished = turn.get<Vanished>()) {
    host_ = vanished->last_on.value_or(host_);
    return Step{gone, vanished->why};
  }
  if (const auto* event = turn.get<Placed>()) return placed(turn, *event);
  if (const auto* found = turn.get<FoundMoving>(); found && at_rest()) return found_moving(*found);
  if (turn.get<ToldToStop>() && at_rest()) return told_to_stop(turn);
  if (unmovable_ && at_rest() && state_ != unmanaged) return Step{unmanaged, *unmovable_};
  if (turn.get<Tick>()) return report_flapping(turn);
  return {};
}

// Keeps the VM in place while it shuts down. If it ended during a migration, it could count as
// lost, and `on_lost: restart` would start it again.
VmActor::Step VmActor::told_to_stop(const Turn& turn) {
  stop_until_ = turn.now + kShutsDownWithin;
  return {has_target(state_) ? running : state_, {.code = stop_asked, .clears_at = stop_until_}};
}

// Reports a change of flapping when the VM is not migrating.
VmActor::Next VmActor::report_flapping(const Turn& turn) {
  const bool stands = state_ == running || state_ == pending || state_ == unmanaged;
  const FlappingSettings& settings = turn.settings.flapping;
  if (!stands || !flapping_.update(turn.now, settings)) return {};
  return Step{state_,
              {.code = ping_pong() ? ReasonCode::ping_pong : ReasonCode::ping_pong_over,
               .values = {settings.trips, settings.window.count()}}};
}

// A VM that waits for its target or its migration is still at its old place.
bool VmActor::at_rest() const {
  return state_ != moving && state_ != stranded && state_ != gone;
}

// The hold starts if the VM has changed its host. A VM that is seen for the first time gets a hold
// only if it has migrated, because that may have been just now. The event is ignored during a
// migration, because both hosts show the VM then.
VmActor::Next VmActor::placed(const Turn& turn, const Placed& event) {
  if (!at_rest() || host_ == event.host) return {};
  const bool first = host_.text.empty();
  host_ = event.host;
  terms_ = event.terms;
  if (!first || event.moved) hold(turn);
  extend_hold(event.held_until, held_by_predecessor);
  if (first) since_ = turn.now;
  if (first) return Step{state_, {.code = first_seen, .about = host_.text}};
  average_.reset();
  const bool settled = state_ != unknown && state_ != unmanaged;
  return Step{settled ? home() : state_,
              {.code = moved_by_operator, .about = host_.text, .clears_at = hold_until_}};
}

VmActor::Next VmActor::on_unknown() const {
  if (host_.text.empty() || !average_ || !listed_) return {};
  return Step{running, {.code = settled, .values = {average_->count}, .about = host_.text}};
}

VmActor::Step VmActor::found_moving(const FoundMoving& event) {
  host_ = event.source;
  terms_ = event.terms;
  target_ = event.target;
  motive_ = Motive::found;
  return {moving, event.why};
}

std::optional<std::int64_t> VmActor::threshold() const {
  if (!terms_.leave_below_pct) return std::nullopt;
  return vcpus_ * kMcoresPerPct * *terms_.leave_below_pct;
}

VmActor::Next VmActor::on_running(Turn& turn) {
  if (const auto* ticket = turn.get<Granted>()) return granted(*ticket);
  if (const auto* place = turn.get<Queued>()) {
    target_ = place->target;
    motive_ = place->motive;
    return Step{pending, place->why};
  }
  const auto limit = threshold();
  if (!turn.get<Measure>() || !average_ || !limit || average_->count >= *limit) return {};
  if (turn.now < std::max(retry_at_, free_at())) return {};
  motive_ = Motive::idle;
  return Step{pending,
              {.code = below_return_threshold,
               .values = {average_->count, turn.settings.window.count(), *limit}}};
}

VmActor::Next VmActor::on_pending(Turn& turn) {
  if (Next next = busy_again(turn)) return next;
  if (const auto* no = turn.get<Refused>()) return refused(turn, *no);
  if (const auto* ticket = turn.get<Granted>()) return granted(*ticket);
  const auto* place = turn.get<Queued>();
  if (!place || target_ == place->target) return {};
  target_ = place->target;
  return Step{pending, place->why};
}

// A VM asks to leave because it needs little. When it needs more again, it stays.
VmActor::Next VmActor::busy_again(const Turn& turn) const {
  const auto limit = threshold();
  const bool busy = motive_ == Motive::idle && limit && average_ && average_->count >= *limit;
  if (!turn.get<Measure>() || !busy) return {};
  return Step{running, {.code = above_return_threshold, .values = {average_->count, *limit}}};
}

VmActor::Step VmActor::granted(const Granted& event) {
  slot_ = Slot::none;
  target_ = event.target;
  motive_ = event.motive;
  return {waiting, event.why};
}

// A VM that asks by itself does so again each second. The tail shows each reason once.
VmActor::Next VmActor::refused(const Turn& turn, const Refused& event) {
  retry_at_ = turn.now + kReturnRetry;
  if (event.why.code == ticket_expired) avoid_target();
  if (state_ != pending || motive_ != Motive::idle) return Step{running, event.why};
  target_ = {};
  if (std::exchange(refused_, event.why.code) == event.why.code) return {};
  return Step{pending, event.why};
}

std::optional<Instant> VmActor::asks_at() const {
  if (state_ != pending || !target_.text.empty()) return std::nullopt;
  return retry_at_;
}

bool VmActor::listens() const {
  const bool may_leave = terms_.leave_below_pct.has_value();
  const bool asked = motive_ == Motive::idle && (state_ == pending || state_ == waiting);
  const bool leaves_by_itself = unmovable_ && at_rest() && state_ != unmanaged;
  return state_ == unknown || leaves_by_itself || (may_leave && (state_ == running || asked));
}

VmActor::Next VmActor::on_waiting(Turn& turn) {
  if (Next next = busy_again(turn)) return next;
  if (const auto* slot = turn.get<Scheduled>()) {
    slot_ = slot->why_not ? Slot::awaited : Slot::held;
    return slot->why_not ? Next{Step{waiting, *slot->why_not}} : Next{};
  }
  if (turn.get<MigrationBegan>()) return Step{moving, {.code = migration_started}};
  if (const auto* no = turn.get<Refused>()) return refused(turn, *no);
  if (const auto* ticket = turn.get<Granted>()) return granted(*ticket);
  return on_moving(turn);
}

VmActor::Next VmActor::on_moving(Turn& turn) {
  if (const auto* event = turn.get<CameTo>()) return came(turn, *event);
  if (const auto* event = turn.get<MoveFailed>()) return move_failed(turn, *event);
  if (const auto* event = turn.get<Broke>(); event && state_ == moving)
    return Step{stranded, event->why};
  return {};
}

// A VM that was paused looks idle until its window is full again. So it gets a hold, unless it
// still has a longer one.
VmActor::Next VmActor::on_unmanaged(const Turn& turn) {
  if (unmovable_) return {};
  extend_hold(turn.now + terms_.hold, held_to_measure);
  return Step{unknown, {.code = movable_again}};
}

// A flapping VM stays where it has enough CPU, even though this keeps a host awake.
VmActor::Step VmActor::came(const Turn& turn, const CameTo& event) {
  const FlappingSettings& settings = turn.settings.flapping;
  host_ = event.host;
  terms_ = event.terms;
  failures_ = 0;
  failed_.clear();
  cool_until_ = {};
  average_.reset();
  hold(turn);
  if (motive_ == Motive::asked) manual_until_ = turn.now + terms_.manual_hold;
  if (saves_power(motive_) || motive_ == Motive::evacuation)
    flapping_.came_back(turn.now, settings);
  if (motive_ == Motive::overload && flapping_.too_often(turn.now, settings))
    cool(turn, flapping_.went_out(turn.now));
  Reason reason = event.why;
  reason.clears_at = free_at();
  return {home(), std::move(reason)};
}

void VmActor::cool(const Turn& turn, std::int64_t before) {
  const MigrationSettings& settings = turn.settings.migration;
  cool_until_ = turn.now + doubled(settings.cool_down, before, settings.max_cool_down);
}

VmActor::Step VmActor::move_failed(const Turn& turn, const MoveFailed& event) {
  cool(turn, failures_);
  failures_ = std::min(failures_ + 1, kMostFailures);
  if (event.why.code == migration_failed) avoid_target();
  hold(turn, held_after_failure);
  Reason reason = event.why;
  reason.clears_at = free_at();
  return {home(), std::move(reason)};
}

void VmActor::avoid_target() {
  if (!failed_to_reach(target_)) failed_.push_back(target_);
}

void VmActor::extend_hold(Instant until, ReasonCode cause) {
  if (until <= hold_until_) return;
  hold_until_ = until;
  hold_cause_ = cause;
}

void VmActor::hold(const Turn& turn, ReasonCode cause) {
  hold_cause_ = cause;
  hold_until_ = turn.now + terms_.hold;
  manual_until_ = {};
}

std::optional<Reason> VmActor::why_held(Instant now) const {
  if (now >= std::max(hold_until_, manual_until_)) return std::nullopt;
  if (manual_until_ > hold_until_) return Reason{.code = held_manually, .clears_at = manual_until_};
  return Reason{.code = hold_cause_, .clears_at = hold_until_};
}

std::optional<Reason> VmActor::fixed(Instant now) const {
  if (now < stop_until_) return Reason{.code = stop_asked, .clears_at = stop_until_};
  if (auto why = why_held(now)) return why;
  if (now < cool_until_) return cools();
  if (state_ != running && state_ != pending) return Reason{.code = not_ready};
  return std::nullopt;
}

Reason VmActor::cools() const {
  if (failures_ > 0) return {.code = cooling_down, .values = {failures_}, .clears_at = cool_until_};
  return {.code = flapping, .values = {flapping_.times()}, .clears_at = cool_until_};
}

std::optional<Reason> VmActor::waits(Instant now) const {
  if (unmovable_) return unmovable_;
  if (slot_ == Slot::awaited) return Reason{.code = no_slot};
  if (now < stop_until_) return Reason{.code = stop_asked, .clears_at = stop_until_};
  if (now < cool_until_) return cools();
  return why_held(now);
}

}  // namespace actors
