#include "tools/daemon/power_fit.h"

#include <algorithm>
#include <cmath>

namespace tools::daemon {

namespace {

using actors::Cause;
using actors::ports::Joules;

constexpr std::int64_t kWholeMinute = 55'000;  // ms; a few seconds may be missing
constexpr double kMinMinutes = 10;
constexpr double kMinSpread = 0.05;  // standard deviation of the load

}  // namespace

// An awake host always uses some CPU. So a minute without CPU means that the host slept.
void PowerFit::add(const Joules& minute) {
  if (minute.metered_ms == 0 || minute.covered_ms == 0) return;
  const auto ms = static_cast<double>(minute.covered_ms);
  if (minute.used[static_cast<std::size_t>(Cause::sleep)] == minute.total())
    last_idle_ = static_cast<double>(minute.all_awake) * 1'000 / ms;
  if (minute.metered_ms < kWholeMinute) return;
  const double power = static_cast<double>(minute.total()) * 1'000 / ms;
  const std::int64_t asleep = minute.used[static_cast<std::size_t>(Cause::sleep)];
  if (minute.busy_ms == 0 && asleep == minute.total()) {
    ++asleep_;
    asleep_power_ += power;
  }
  const std::int64_t transition = minute.used[static_cast<std::size_t>(Cause::transition)];
  if (minute.busy_ms == 0 || asleep > 0 || transition > 0) return;
  const double load = static_cast<double>(minute.busy_ms) / ms;
  ++awake_;
  load_ += load;
  load2_ += load * load;
  power_ += power;
  power2_ += power * power;
  both_ += load * power;
}

// Least squares.
std::optional<PowerLine> PowerFit::line() const {
  if (awake_ < kMinMinutes) return std::nullopt;
  const double load = load_ / awake_, power = power_ / awake_;
  const double spread = load2_ / awake_ - load * load;
  if (spread < kMinSpread * kMinSpread) return std::nullopt;
  const double slope = (both_ / awake_ - load * power) / spread;
  const double rest = power2_ / awake_ - power * power - slope * slope * spread;
  PowerLine out{.idle = power - slope * load,
                .full = power + slope * (1 - load),
                .error = std::sqrt(std::max(rest, 0.0)),
                .asleep = {},
                .minutes = minutes()};
  if (asleep_ > 0) out.asleep = asleep_power_ / asleep_;
  return out;
}

actors::ports::PowerModel PowerFit::model(actors::ports::PowerModel assumed) const {
  const auto milli = [](double watts) { return std::lround(std::clamp(watts, 0.0, 1e5) * 1'000); };
  if (asleep_ > 0) assumed.asleep = milli(asleep_power_ / asleep_);
  if (const auto fit = line())
    return {{milli(fit->idle), milli(std::max(fit->idle, fit->full))},
            assumed.asleep,
            milli(fit->idle)};
  const std::int64_t idle = milli(last_idle_), base = assumed.awake.front();
  if (idle == 0 || base == 0) return assumed;
  return {{idle, assumed.awake.back() * idle / base}, assumed.asleep, idle};
}

}  // namespace tools::daemon
