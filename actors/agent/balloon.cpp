#include "actors/agent/balloon.h"

#include <utility>

namespace actors::agent {

using namespace std::chrono_literals;
using ports::is_own_size;
using ports::kMib;
using reactor::Duration;
using reactor::Instant;

namespace {

constexpr Duration kFastPeriod = 1s, kSlowPeriod = 10s;
constexpr Duration kFresh = 3s;  // libvirt gives the time of a report in whole seconds
constexpr Duration kKnown = 3 * kSlowPeriod;
constexpr Duration kSettles = 5s;  // a balloon that has not moved for so long has stopped
constexpr Duration kPressed = 30s, kExcessLasts = 1min, kDistrust = 6h;
constexpr Kib kMaxStep{1 << 20};
constexpr std::int64_t kStepsOfSize = 16, kMaxStalls = 4;

}  // namespace

Balloon::Balloon(Instant now, const GuestReading& first) : seen_at_(now) {
  take(first);
  recent_.fill(last_.actual);
  adopt();
}

void Balloon::read(Instant now, const GuestReading& reading,
                   const ports::Reservation* reservation) {
  now_ = now;
  if (reservation != nullptr && !reservation_) period_at_ = now;
  reservation_ = reservation != nullptr ? std::optional{*reservation} : std::nullopt;
  const Kib before = last_.actual;
  take(reading);
  if (last_.actual != before) changed_at_ = now;
  rise_ = {};
  if (reading.usable) learn_need();
  if (last_.actual != before) moved(before);
  if (state_ != State::foreign && last_.actual == asked_) adopt();
  if (changed_at_ <= now - kSettles) stopped();
  check_resident();
}

void Balloon::take(const GuestReading& reading) {
  const Kib resident = reading.resident > Kib{} ? reading.resident : last_.resident;
  last_ = reading;
  last_.resident = resident;
  last_.actual = std::clamp(reading.actual, std::min(Kib{1}, size()), size());
  recent_ = {last_.actual, recent_[0], recent_[1]};
}

void Balloon::adopt() {
  stalls_ = 0;
  asked_ = asked_before_ = last_.actual;
  state_ = asked_ == size() || is_own_size(asked_) ? State::resting : State::foreign;
}

// Linux moves whole MiB, so a guest with autodeflate keeps the mark of our size.
void Balloon::moved(Kib before) {
  const Kib actual = last_.actual;
  const auto [low, high] = std::minmax({before, asked_, asked_before_});
  if (state_ == State::foreign || (low <= actual && actual <= high)) return;
  const bool helps_itself = actual > high && now_ < pressed_until_;
  const bool has_migrated_here = low == size() && is_own_size(actual);
  if (has_migrated_here || (helps_itself && (is_own_size(actual) || actual == size())))
    adopt();
  else
    state_ = State::drifting;
}

// The agent before this one may have left a balloon on its way.
void Balloon::stopped() {
  const Kib actual = last_.actual;
  if (state_ == State::resting || state_ == State::foreign) return adopt();
  if (state_ == State::drifting && (is_own_size(actual) || now_ < seen_at_ + kKnown))
    return adopt();
  const bool by_person = actual < size() && !is_own_size(actual) &&
                         (actual < asked_ || actual.count % kMib.count == 0);
  const bool was_released = state_ == State::drifting && actual == size();
  state_ = by_person ? State::foreign : State::following;
  if (was_released || (stalls_ >= kMaxStalls && actual > asked_))
    distrusted_until_ = now_ + kDistrust;
  else if (!by_person && is_fresh())
    state_ = State::stalled;
}

// While the balloon moves, `usable` and `actual` are from different moments. They then give only a
// lower limit.
void Balloon::learn_need() {
  const Kib before = is_fresh() && need_ > Kib{} ? need_ : size();
  reported_at_ = now_ - last_.age;
  const bool moves = changed_at_ >= *reported_at_ - 1s || asked_ != last_.actual;
  if (!moves) need_ = std::max(last_.actual - *last_.usable, Kib{1});
  if (!is_fresh()) return;
  if (moves) need_ = std::max(need_, std::min(std::ranges::min(recent_), asked_) - *last_.usable);
  rise_ = std::max(need_ - before, Kib{});
  if (*last_.usable - rise_ * kSecondsToReact < margin() * 3 / 4) pressed_until_ = now_ + kPressed;
}

// A guest may go on to use the pages that it has given up.
void Balloon::check_resident() {
  const Kib taken = size() - held();
  const bool is_useless = taken > size() / 8 && excess() > taken / 2;
  excess_since_ = is_useless ? std::optional{excess_since_.value_or(now_)} : std::nullopt;
  if (is_useless && now_ >= *excess_since_ + kExcessLasts) distrusted_until_ = now_ + kDistrust;
}

bool Balloon::is_fresh() const {
  return reported_at_ >= now_ - kFresh;
}

bool Balloon::knows_need() const {
  return need_ > Kib{} && reported_at_ >= now_ - kKnown && now_ >= distrusted_until_;
}

bool Balloon::may_change() const {
  return state_ != State::foreign && state_ != State::drifting && now_ >= retry_at_;
}

Kib Balloon::margin() const {
  return margin_for(size(), reservation_ ? reservation_->balloon : ports::BalloonKind::plain);
}

bool Balloon::may_deflate() const {
  return now_ < pressed_until_ && held() < size() &&
         (!reservation_ || reservation_->balloon == ports::BalloonKind::autodeflate);
}

Kib Balloon::deflation() const {
  return may_deflate() && last_.usable < rise_ * (kSecondsToReact + 1) ? rise_ : Kib{};
}

ports::GuestMemory Balloon::report() const {
  if (state_ == State::foreign) return {};
  return {knows_need() ? need_ : Kib{}, size() - held()};
}

// A guest gets a second margin while it grows, or while its reports are late.
Levels Balloon::levels() const {
  if (!may_change()) return {held(), held(), held(), held()};
  const bool may_shrink = knows_need() && is_fresh() && reservation_;
  const auto with = [&](Kib more, Kib at_least) {
    return std::min(std::max(need_ + more, at_least), size());
  };
  const Kib floor = with(margin() / 2, may_shrink ? reservation_->minimum : held());
  if (now_ < distrusted_until_ || (!reservation_ && !knows_need() && now_ >= seen_at_ + kKnown))
    return {floor, with(margin(), floor), size(), size()};
  const bool is_calm = is_fresh() && now_ >= pressed_until_;
  const Kib reserved = with(is_calm ? margin() : margin() * 2 + rise_ * kSecondsToReact,
                            std::max(floor, reservation_ ? reservation_->reserved : Kib{}));
  return {floor, with(margin(), floor), reserved,
          may_shrink && reservation_->leaves ? reserved : size()};
}

Kib Balloon::exposure() const {
  const bool obeys = is_fresh() && knows_need() && !may_deflate() && !excess_since_;
  return std::max((obeys ? held() : size()) - last_.resident, Kib{});
}

Kib Balloon::untouched() const {
  if (reservation_ || held() < size() || last_.resident == Kib{} || !may_change()) return {};
  return std::max(size() - last_.resident, Kib{});
}

// A guest that grows loses nothing. The first step is tiny. It shows that the guest obeys, and
// marks the balloon as ours.
std::optional<Kib> Balloon::step_to(Kib goal, Kib tolerance) {
  if (!may_change()) return std::nullopt;
  if (state_ == State::stalled) {
    ++stalls_;
    return ask(asked_ + kMib < size()
                   ? asked_ + kMib
                   : asked_ -
                         kMib);  // after a guest's reboot, QEMU shows the old size until a change
  }
  if (goal >= held() && (goal - asked_ > tolerance || goal == size())) return ask(goal);
  if (held() - goal <= tolerance || state_ != State::resting || rise_ > tolerance)
    return std::nullopt;
  const Kib step = held() < size() ? std::min(size() / kStepsOfSize, kMaxStep) : kMib;
  return ask(std::max(goal, held() - step));
}

std::optional<Kib> Balloon::ask(Kib about) {
  const Kib next = std::min(ports::own_size(about), size());
  if (next == asked_) return std::nullopt;
  state_ = State::following;
  changed_at_ = now_;
  asked_before_ = std::exchange(asked_, next);
  return next;
}

void Balloon::refused() {
  stalls_ = 0;
  asked_ = asked_before_;
  retry_at_ = now_ + 2s;
}

// A shorter period stays, because virt-manager or the definition has set it.
std::optional<Duration> Balloon::take_period() {
  const bool is_fast = reservation_ || held() < size();
  const Duration age = now_ - reported_at_.value_or(seen_at_);
  if (now_ < period_at_ || age <= (is_fast ? kFresh - 500ms : kKnown)) return std::nullopt;
  period_at_ = now_ + (is_fast ? 5s : 10min);
  return is_fast ? kFastPeriod : kSlowPeriod;
}

}  // namespace actors::agent
