// Lasting changes of the load. Source: [18] Andreolini, Casolari, Colajanni, Messori, 2009.
//
// A CUSUM test finds hosts whose load has risen for good; a short peak does not pass it. Such a
// host sends away its VMs with the highest and most rising load, each to the least loaded host.
//
// Our guesses: The test runs on a moving average. It looks for a rise of 10 % of the host, and its
// limit is five standard deviations. A VM's trend compares its load with that of the last five
// minutes. The paper balances hosts that are all on. Here a rise moves VMs only while the host is
// above 90 %. We add consolidate(), with average loads, so that a short dip empties no host.
#include <algorithm>
#include <cmath>
#include <numeric>

#include "tools/sim/planners/common.h"

namespace planners {

namespace {

class Cusum {
 public:
  /// True if the load is above its old level for good.
  bool has_risen(double load) {
    constexpr double kWeight = 0.2, kSlowWeight = 0.02, kHalfRise = 0.05, kDeviations = 5;
    constexpr double kMinDeviation = 0.05;
    variance_ = std::lerp(variance_, std::pow(load - average_, 2), kSlowWeight);
    average_ = std::lerp(average_, load, kWeight);
    sum_ = std::max(sum_ + average_ - level_ - kHalfRise, 0.0);
    if (average_ < level_) level_ = std::lerp(level_, average_, kSlowWeight);
    return sum_ > kDeviations * std::max(std::sqrt(variance_), kMinDeviation);
  }
  void accept(double load) {
    level_ = average_ = load;
    sum_ = 0;
  }

 private:
  double level_ = 0, average_ = 0, variance_ = 0, sum_ = 0;
};

class Trend final : public Planner {
  static constexpr Limits kLimits{};

  void review(ClusterView& cluster) override {
    for (HostView& host : cluster.hosts()) {
      if (!host.awake) continue;
      Cusum& test = tests_[host.host->name()];
      if (!test.has_risen(cpu_share(host))) continue;
      relieve(cluster, host);
      if (!is_overloaded(host, kLimits)) test.accept(std::min(cpu_share(host), kLimits.overloaded));
    }
    if (!is_time_to_consolidate(cluster)) return;
    expect_loads(cluster, [](const VmView& vm) { return vm.cpu.usual; });
    consolidate(cluster, kLimits);
  }

  static void relieve(ClusterView& cluster, const HostView& host) {
    VmViews vms = worth_moving(cluster, host);
    std::ranges::stable_sort(vms, std::greater{},
                             [&](const VmView* vm) { return load_with_trend(cluster, *vm); });
    const Rank least_loaded = [](const HostView& to) { return cpu_share(to); };
    for (VmView* vm : vms) {
      if (!is_overloaded(host, kLimits)) return;
      if (HostView* to = target_for(cluster, *vm, kLimits, least_loaded))
        send(cluster, *vm, *to, Motive::overload);
    }
  }

  static std::int64_t load_with_trend(ClusterView& cluster, const VmView& vm) {
    constexpr std::ptrdiff_t kSlots = 5min / actors::kSlot;
    const actors::Series& series = cluster.series(vm);
    const std::int64_t before = std::reduce(series.end() - kSlots, series.end()) / kSlots;
    return vm.cpu.now.count + (vm.cpu.now.count - before);
  }

  std::map<actors::HostId, Cusum> tests_;
};

}  // namespace

std::unique_ptr<Planner> make_trend(const Setup&) {
  return std::make_unique<Trend>();
}

}  // namespace planners
