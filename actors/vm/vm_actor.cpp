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

constexpr std::int64_t kMaxFailures = 16;   // more are not counted: the pause is at its longest
constexpr std::int64_t kMcoresPerPct = 10;  // of one vCPU
constexpr Duration kShutsDownWithin{300'000};

bool has_target(VmState state) {
  return state == pending || state == waiting || state == moving || state == stranded;
}

/// Returns the reason's code if it raises an alert.
std::optional<ReasonCode> alarm_in(const std::optional<Reason>& why) {
  const bool alarms = why && (why->code == runs_on_both || why->code == shares_disk ||
                              why->code == broken_by_owner);
  return alarms ? std::optional{why->code} : std::nullopt;
}

}  // namespace

struct VmActor::Context {
  Instant now;
  const Settings& settings;
  const VmEvent& event;

  template <class T>
  const T* get() const {
    return std::get_if<T>(&event);
  }
};

std::optional<VmChanged> VmActor::on(Instant now, const Settings& settings, const VmEvent& event) {
  Context context{now, settings, event};
  if (state_ == gone) return std::nullopt;
  const auto alarm = alarm_in(unmovable_);
  note(context);
  Next next = step(context);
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
  burst_.clear();
  steady_ = false;
  return change;
}

// Remembers these events in every state, so that none is lost when the state changes.
void VmActor::note(const Context& context) {
  if (const auto* terms = context.get<StayTerms>()) terms_ = *terms;
  if (const auto* no = context.get<Refused>(); no && no->why.code == not_stopped) stop_until_ = {};
  if (const auto* measure = context.get<Measure>()) {
    average_ = measure->average;
    vcpus_ = measure->vcpus;
  }
  if (const auto* movable = context.get<Movable>()) {
    unmovable_ = movable->why_not;
    if (unmovable_ && unmovable_->code == foreign_job_running) failed_.clear();  // no host's fault
    listed_ = true;
  }
}

// First the events that mean the same in every state. The switch has no `default:`, so that a new
// state does not compile until it is handled here.
VmActor::Next VmActor::step(Context& context) {
  if (Next next = on_anywhere(context)) return next;
  switch (state_) {
    case unknown: return on_unknown();
    case running: return on_running(context);
    case pending: return on_pending(context);
    case waiting: return on_waiting(context);
    case moving:
    case stranded: return on_moving(context);
    case unmanaged: return on_unmanaged(context);
    case gone: return {};
  }
  INVARIANT(false);
}

VmActor::Next VmActor::on_anywhere(Context& context) {
  if (const auto* vanished = context.get<Vanished>()) {
    host_ = vanished->last_on.value_or(host_);
    return Step{gone, vanished->why};
  }
  if (const auto* event = context.get<Placed>()) return placed(context, *event);
  if (const auto* found = context.get<FoundMoving>(); found && at_rest())
    return found_moving(*found);
  if (context.get<ToldToStop>() && at_rest()) return told_to_stop(context);
  if (unmovable_ && at_rest() && state_ != unmanaged) return Step{unmanaged, *unmovable_};
  if (context.get<Tick>()) return report_flapping(context);
  return {};
}

// Keeps the VM in place while it shuts down. If it ended during a migration, it could count as
// lost, and `on_lost: restart` would start it again.
VmActor::Step VmActor::told_to_stop(const Context& context) {
  stop_until_ = context.now + kShutsDownWithin;
  return {has_target(state_) ? running : state_, {.code = stop_asked, .clears_at = stop_until_}};
}

// Reports a change of flapping when the VM is not migrating.
VmActor::Next VmActor::report_flapping(const Context& context) {
  const bool stands = state_ == running || state_ == pending || state_ == unmanaged;
  const FlappingSettings& settings = context.settings.flapping;
  if (!stands || !flapping_.update(context.now, settings)) return {};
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
VmActor::Next VmActor::placed(const Context& context, const Placed& event) {
  if (!at_rest() || host_ == event.host) return {};
  const bool first = host_.text.empty();
  host_ = event.host;
  terms_ = event.terms;
  if (!first || event.moved) hold(context);
  extend_hold(event.held_until, held_by_predecessor);
  if (first) since_ = context.now;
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

Mcores VmActor::threshold(const Context& context) const {
  return {vcpus_ * kMcoresPerPct * context.settings.return_threshold_pct};
}

VmActor::Next VmActor::on_running(Context& context) {
  if (const auto* ticket = context.get<Granted>()) return granted(*ticket);
  if (const auto* place = context.get<Queued>()) {
    target_ = place->target;
    motive_ = place->motive;
    return Step{pending, place->why};
  }
  const Mcores limit = threshold(context);
  if (!context.get<Measure>() || terms_.returns != ReturnRule::asks || !average_ ||
      average_ >= limit)
    return {};
  if (context.now < std::max(retry_at_, free_at()) || context.get<Measure>()->inhibited) return {};
  motive_ = Motive::idle;
  return Step{pending,
              {.code = below_return_threshold,
               .values = {average_->count, context.settings.window.count(), limit.count}}};
}

VmActor::Next VmActor::on_pending(Context& context) {
  if (Next next = busy_again(context)) return next;
  if (const auto* no = context.get<Refused>()) return refused(context, *no);
  if (const auto* ticket = context.get<Granted>()) return granted(*ticket);
  const auto* place = context.get<Queued>();
  if (!place || target_ == place->target) return {};
  target_ = place->target;
  return Step{pending, place->why};
}

// A VM asks to leave because it needs little. When it needs more again, it stays.
VmActor::Next VmActor::busy_again(const Context& context) const {
  const Mcores limit = threshold(context);
  const bool asked = motive_ == Motive::idle && terms_.returns == ReturnRule::asks;
  if (!context.get<Measure>() || !asked || average_ < limit) return {};
  return Step{running, {.code = above_return_threshold, .values = {average_->count, limit.count}}};
}

// A burst will pass, and a busy VM suffers most from a migration. If a burst turns out to be
// steady, the policy must plan again, because the ticket may be for a lower load. The history
// keeps loads in steps of an eighth, so a steady one may look that much lower.
VmActor::Next VmActor::judge_drain(const Context& context, const Measure& load) {
  const Mcores limit = threshold(context), average = load.average.value_or(Mcores{});
  const bool refused = !std::exchange(burst_, {}).empty();
  if (average < limit) {
    if (!refused) return {};
    return Step{
        waiting,
        {below_return_threshold, {average.count, context.settings.window.count(), limit.count}}};
  }
  const std::vector figures{average.count, limit.count, kSteadyAfter.count()};
  if (load.lowest * 9 / 8 >= limit) {
    if (std::exchange(steady_, true) && !refused) return {};
    return Step{refused ? running : waiting, {load_is_steady, figures}};
  }
  burst_ = figures;
  return refused ? Next{} : Step{waiting, {refuses_in_burst, figures}};
}

std::optional<Reason> VmActor::refusal() const {
  if (burst_.empty()) return std::nullopt;
  return Reason{refuses_in_burst, burst_};
}

// The VM has reported its own refusal already.
VmActor::Next VmActor::scheduled(const Context& context, const Scheduled& event) {
  const bool refuses = !burst_.empty();
  const std::optional<Reason> why_not = refuses ? refusal() : event.why_not;
  const bool waited = std::exchange(slot_, why_not ? Slot::awaited : Slot::held) == Slot::awaited;
  if (!why_not) return {};
  if (why_not->code == awaits_link) queued_at_ = context.now;
  const bool is_known = std::exchange(awaits_, why_not->code) == why_not->code && waited;
  return is_known || refuses ? Next{} : Step{waiting, *why_not};
}

VmActor::Step VmActor::granted(const Granted& event) {
  slot_ = Slot::none;
  burst_.clear();
  target_ = event.target;
  motive_ = event.motive;
  return {waiting, event.why};
}

// A VM that asks by itself does so again each second. The tail shows each reason once.
VmActor::Next VmActor::refused(const Context& context, const Refused& event) {
  retry_at_ = context.now + kReturnRetry;
  if (event.why.code == ticket_expired) avoid_target();
  if (state_ != pending || motive_ != Motive::idle || event.final) return Step{running, event.why};
  target_ = {};
  if (std::exchange(refused_, event.why.code) == event.why.code) return {};
  return Step{pending, event.why};
}

std::optional<Instant> VmActor::asks_at() const {
  if (state_ != pending || !target_.text.empty()) return std::nullopt;
  return retry_at_;
}

bool VmActor::listens() const {
  const bool may_leave = terms_.returns == ReturnRule::asks;
  const bool asked = motive_ == Motive::idle && (state_ == pending || state_ == waiting);
  const bool leaves_by_itself = unmovable_ && at_rest() && state_ != unmanaged;
  return state_ == unknown || leaves_by_itself || is_drained() ||
         (may_leave && (state_ == running || asked));
}

bool VmActor::is_drained() const {
  return state_ == waiting && motive_ == Motive::drain && terms_.returns == ReturnRule::refuses;
}

VmActor::Next VmActor::on_waiting(Context& context) {
  if (Next next = busy_again(context)) return next;
  if (const auto* load = context.get<Measure>(); load && is_drained())
    return judge_drain(context, *load);
  if (const auto* slot = context.get<Scheduled>()) return scheduled(context, *slot);
  if (context.get<MigrationBegan>()) return Step{moving, {.code = migration_started}};
  if (const auto* no = context.get<Refused>()) return refused(context, *no);
  if (const auto* ticket = context.get<Granted>()) return granted(*ticket);
  return on_moving(context);
}

VmActor::Next VmActor::on_moving(Context& context) {
  if (const auto* event = context.get<CameTo>()) return came(context, *event);
  if (const auto* event = context.get<MoveFailed>()) return move_failed(context, *event);
  if (const auto* event = context.get<Broke>(); event && state_ == moving)
    return Step{stranded, event->why};
  return {};
}

// A VM that was paused looks idle until its window is full again. So it gets a hold, unless it
// still has a longer one.
VmActor::Next VmActor::on_unmanaged(const Context& context) {
  if (unmovable_) return {};
  extend_hold(context.now + terms_.hold, held_to_measure);
  return Step{unknown, {.code = movable_again}};
}

// A flapping VM stays where it has enough CPU, even though this keeps a host awake.
VmActor::Step VmActor::came(const Context& context, const CameTo& event) {
  const FlappingSettings& settings = context.settings.flapping;
  host_ = event.host;
  terms_ = event.terms;
  failures_ = 0;
  failed_.clear();
  cool_until_ = {};
  average_.reset();
  hold(context);
  if (saves_power(motive_) || motive_ == Motive::evacuation)
    flapping_.came_back(context.now, settings);
  if (motive_ == Motive::overload && flapping_.too_often(context.now, settings))
    cool(context, flapping_.went_out(context.now));
  Reason reason = event.why;
  reason.clears_at = free_at();
  return {home(), std::move(reason)};
}

void VmActor::cool(const Context& context, std::int64_t before) {
  const MigrationSettings& settings = context.settings.migration;
  cool_until_ = context.now + doubled(settings.cool_down, before, settings.max_cool_down);
}

VmActor::Step VmActor::move_failed(const Context& context, const MoveFailed& event) {
  cool(context, failures_);
  failures_ = std::min(failures_ + 1, kMaxFailures);
  if (event.why.code == migration_failed) avoid_target();
  hold(context, held_after_failure);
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

void VmActor::hold(const Context& context, ReasonCode cause) {
  hold_cause_ = cause;
  hold_until_ = context.now + terms_.hold;
}

std::optional<Reason> VmActor::why_held(Instant now) const {
  if (now >= hold_until_) return std::nullopt;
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
  if (!burst_.empty()) return refusal();
  if (slot_ == Slot::awaited) return Reason{.code = awaits_, .about = target_.text};
  if (now < stop_until_) return Reason{.code = stop_asked, .clears_at = stop_until_};
  if (now < cool_until_) return cools();
  return why_held(now);
}

}  // namespace actors
