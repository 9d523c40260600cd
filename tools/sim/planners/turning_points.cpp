// Repacks only when the daily profile turns. Source: [19] Setzer, Stage, BDIM 2010.
//
// The loads of all VMs over a day form a matrix. Its singular value decomposition describes each
// half hour by a few numbers. A turning point is a time at which these numbers have changed much.
// There the VMs are packed for their highest load until the next turning point.
//
// Our guesses: The profile is the mean of the last seven days. We keep three components, and "much"
// is a fifth of their usual size. The paper needs a history, so on the first day each half hour is
// a turning point, and a VM needs its average load. The paper names no packing method and leaves
// surprises to a controller; we use consolidate() and relieve_overloads().
#include <algorithm>
#include <cmath>
#include <valarray>

#include "tools/sim/planners/common.h"

namespace planners {

namespace {

constexpr std::size_t kHalfHours = 48;
/// A value for each half hour of a day. The first is the current half hour.
using Day = std::valarray<double>;

// None: the VM's history is shorter than a day.
std::optional<Day> profile_of(const VmView& vm) {
  constexpr std::size_t kMaxDays = 7;
  Day sum(kHalfHours);
  std::size_t days = 0;
  for (; days < kMaxDays && vm.history && vm.history->half_hour((days + 1) * kHalfHours - 1);
       ++days)
    for (std::size_t i = 0; i < kHalfHours; ++i)
      sum[i] += static_cast<double>(vm.history->half_hour((days + 1) * kHalfHours - 1 - i)->count);
  if (days == 0) return std::nullopt;
  return Day{sum / static_cast<double>(days)};
}

// Finds the first right singular vector by power iteration, and removes its part from `rows`.
// Returns the vector times its singular value.
Day take_component(std::vector<Day>& rows) {
  constexpr int kIterations = 30;
  const auto length = [](const Day& day) { return std::sqrt((day * day).sum()); };
  Day vector = *std::ranges::max_element(rows, {}, length);
  for (int i = 0; i < kIterations && length(vector) > 0; ++i) {
    const Day unit = vector / length(vector);
    vector = 0;
    for (const Day& row : rows)
      vector += row * (row * unit).sum();
  }
  const double square = length(vector);
  if (square == 0) return vector;
  for (Day& row : rows)
    row -= vector * ((row * vector).sum() / square / square);
  return vector / std::sqrt(square);
}

std::size_t half_hours_to_next_turn(std::vector<Day> profiles) {
  constexpr int kComponents = 3;
  constexpr double kMuch = 0.2;
  if (profiles.empty()) return 1;
  Day squared_change(kHalfHours);
  double squared_size = 0;
  for (int i = 0; i < kComponents; ++i) {
    const Day component = take_component(profiles);
    squared_change += (component - component[0]) * (component - component[0]);
    squared_size += (component * component).sum() / kHalfHours;
  }
  std::size_t next = 1;
  while (next + 1 < kHalfHours && squared_change[next] <= kMuch * kMuch * squared_size)
    ++next;
  return next;
}

class TurningPoints final : public Planner {
  static constexpr Limits kLimits{};

  // Repacking lasts some minutes, because not all VMs may move at once.
  void review(ClusterView& cluster) override {
    constexpr Duration kRepacking = 5min;
    relieve_overloads(cluster, kLimits, Motive::overload);
    const std::int64_t half_hour = cluster.pool().history.slot / (30min / actors::kSlot);
    if (half_hour >= next_turn_) {
      next_turn_ = half_hour + forecast(cluster);
      repack_until_ = cluster.now() + kRepacking;
    }
    if (cluster.now() < repack_until_ && is_time_to_consolidate(cluster)) repack(cluster);
  }

  // Sets `peaks_`, and returns for how many half hours they hold.
  std::int64_t forecast(ClusterView& cluster) {
    std::vector<actors::VmId> ids;
    std::vector<Day> profiles;
    for (const HostView* host : hosts_in_use(cluster))
      for (const VmView* vm : cluster.vms_on(*host))
        if (auto profile = profile_of(*vm)) {
          ids.push_back(vm->id);
          profiles.push_back(*std::move(profile));
        }
    const std::size_t count = half_hours_to_next_turn(profiles);
    peaks_.clear();
    for (std::size_t i = 0; i < ids.size(); ++i)
      peaks_[ids[i]] = {std::llround(Day{profiles[i][std::slice{0, count, 1}]}.max())};
    return static_cast<std::int64_t>(count);
  }

  void repack(ClusterView& cluster) const {
    expect_loads(cluster, [this](const VmView& vm) {
      return peaks_.contains(vm.id) ? peaks_.at(vm.id) : vm.cpu.usual;
    });
    relieve_overloads(cluster, kLimits, Motive::rebalance);
    consolidate(cluster, kLimits);
  }

  std::int64_t next_turn_ = 0;  ///< in half hours since 1970
  Instant repack_until_{};
  std::map<actors::VmId, Mcores> peaks_;
};

}  // namespace

std::unique_ptr<Planner> make_turning_points(const Setup&) {
  return std::make_unique<TurningPoints>();
}

}  // namespace planners
