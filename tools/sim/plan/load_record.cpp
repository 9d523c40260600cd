#include "tools/sim/plan/load_record.h"

#include <algorithm>
#include <cmath>
#include <numeric>

namespace planning {

namespace {

using namespace std::chrono_literals;

Duration longest_history(const actors::History& history) {
  std::int64_t slots = 0;
  for (const auto& [vm, loads] : history.vms)
    slots = std::max(slots, loads.length());
  return actors::kSlot * slots;
}

}  // namespace

LoadRecord::LoadRecord(Duration length)
    : step_(length <= actors::kSlot * actors::kRecentSlots ? actors::kSlot : Duration{5min}) {}

LoadRecord::LoadRecord(const actors::History& history) : LoadRecord(longest_history(history)) {
  const std::int64_t first = history.slot - (longest_history(history) + 1h) / actors::kSlot;
  for (const auto& [vm, loads] : history.vms)
    for (const actors::LoadPeriod& period : loads.periods_since(first)) {
      const Duration from = actors::kSlot * (period.first_slot - first);
      if (period.first_slot <= history.slot)
        add(vm, std::max(from, Duration{}), from + actors::kSlot * period.slots, period.load);
    }
}

void LoadRecord::add(const actors::VmId& vm, Duration from, Duration until, actors::Mcores load) {
  std::vector<Step>& steps = vms_[vm];
  while (from < until) {
    const auto place = static_cast<std::size_t>(from / step_);
    const Duration end = std::min(until, step_ * (from / step_ + 1));
    steps.resize(std::max(steps.size(), place + 1));
    covered_ms_.resize(std::max(covered_ms_.size(), place + 1));
    steps[place].mcore_ms += static_cast<float>(load.count * (end - from).count());
    steps[place].ms += static_cast<float>((end - from).count());
    covered_ms_[place] = std::max(covered_ms_[place], steps[place].ms);
    from = end;
  }
}

Duration LoadRecord::covered() const {
  return Duration{std::llround(std::reduce(covered_ms_.begin(), covered_ms_.end(), 0.0))};
}

drivers::sim::LoadTrace LoadRecord::trace_of(const actors::VmId& vm, std::int64_t vcpus,
                                             actors::Mcores otherwise) const {
  static const std::vector<Step> kNever;
  const std::vector<Step>& steps = vms_.contains(vm) ? vms_.at(vm) : kNever;
  double mcore_ms = 0, ms = 0;
  for (const Step& step : steps) {
    mcore_ms += step.mcore_ms;
    ms += step.ms;
  }
  const double average = ms > 0 ? mcore_ms / ms : static_cast<double>(otherwise.count);
  const auto per_mille = [&](double mcores) {
    return static_cast<std::int16_t>(
        std::lround(std::clamp(mcores / static_cast<double>(vcpus), 0.0, 1'000.0)));
  };
  drivers::sim::LoadTrace out{step_, vcpus * 1'000 * actors::kUcoresPerMcore, {}};
  for (std::size_t place = 0; place < covered_ms_.size(); ++place) {
    const bool is_measured = place < steps.size() && steps[place].ms > 0;
    if (covered_ms_[place] > 0)
      out.per_mille.push_back(
          per_mille(is_measured ? steps[place].mcore_ms / steps[place].ms : average));
  }
  if (out.per_mille.empty()) out.per_mille.push_back(per_mille(average));
  return out;
}

}  // namespace planning
