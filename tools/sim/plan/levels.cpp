#include "tools/sim/plan/levels.h"

#include <algorithm>
#include <cmath>

namespace planning {

namespace {

using namespace std::chrono_literals;

constexpr Duration kLevelPeriod = 30min;

// How far the average load of a year may be from what was seen. In the three traces of planner.md,
// nine of ten half hours are within a factor of 3 of their week's average.
double uncertainty_of(Duration watched) {
  constexpr double kOfLessThanADay = 3, kOfADay = 1.25;
  return watched < 20h ? kOfLessThanADay : kOfADay;
}

actors::Mcores scaled(const sim::VmModel& vm, double per_mille, double factor) {
  return {std::llround(std::min(per_mille * factor, 1'000.0) * static_cast<double>(vm.vcpus))};
}

}  // namespace

actors::Mcores Level::load_of(const sim::VmModel& vm) const {
  double sum = 0;
  for (const std::int16_t value : std::span{trace_of(vm).per_mille}.subspan(first, steps))
    sum += value;
  return scaled(vm, sum / static_cast<double>(steps), factor);
}

actors::Mcores Level::load_of(const Picture& picture) const {
  actors::Mcores sum;
  for (const sim::VmModel& vm : picture.scenario.vms)
    sum += load_of(vm);
  return sum;
}

// Before the beginning of the trace, its end counts again.
actors::LoadHistory Level::history_of(const sim::VmModel& vm, std::int64_t slot) const {
  const sim::LoadTrace& trace = trace_of(vm);
  const std::size_t length = trace.per_mille.size();
  actors::LoadHistory out;
  for (std::int64_t ago = actors::kRecentSlots - 1; ago >= 0; --ago) {
    const auto back = static_cast<std::size_t>(actors::kSlot * ago / trace.every) % length;
    const std::int16_t value = trace.per_mille[(first + steps - 1 + length - back) % length];
    out.add(slot - ago, scaled(vm, value, factor));
  }
  return out;
}

Levels levels_of(const Picture& picture) {
  if (picture.scenario.vms.empty()) return {};
  const sim::LoadTrace& any = trace_of(picture.scenario.vms.front());
  const std::size_t length = any.per_mille.size();
  const std::size_t steps =
      std::clamp<std::size_t>(static_cast<std::size_t>(kLevelPeriod / any.every), 1, length);
  std::vector<std::pair<double, Level>> periods;
  double average = 0;
  for (std::size_t first = 0; first + steps <= length; first += steps) {
    const Level level{first, steps};
    periods.emplace_back(static_cast<double>(level.load_of(picture).count), level);
    average += periods.back().first;
  }
  average /= static_cast<double>(periods.size());
  std::ranges::stable_sort(periods, {}, &std::pair<double, Level>::first);

  const std::size_t tenth = periods.size() / 10;
  const auto [low, quiet] = periods[tenth];
  const auto [high, busy] = periods[periods.size() - 1 - tenth];
  const auto distance = [&](const auto& period) { return std::abs(period.first - average); };
  Levels out{{0, length}, std::ranges::min(periods, {}, distance).second, quiet, busy};
  const double uncertainty = uncertainty_of(picture.watched);
  if (low > 0) out.quiet.factor = std::min(average / uncertainty / low, 1.0);
  if (high > 0) out.busy.factor = std::max(average * uncertainty / high, 1.0);
  return out;
}

}  // namespace planning
