// Sandpiper, black-box variant. Source: [16] Wood, Shenoy, Venkataramani, Yousif, NSDI 2007.
//
// A host is a hotspot if 3 of its last 5 observations and the next predicted one are above 75 %.
// The VM with the highest volume for its size moves to the least loaded host. If no host has room,
// it changes places with quieter VMs.
//
// Our guesses: The prediction is AR(1) over five minutes. The volume has no network factor, because
// simulated VMs send nothing. A VM needs its present load, not a percentile. A sleeping host is a
// target only if no host in use has room. Sandpiper empties no hosts, so we add consolidate().
#include <algorithm>
#include <deque>
#include <numeric>

#include "tools/sim/planners/common.h"

namespace planners {

namespace {

using Observations = std::deque<double>;

double volume(double cpu, double memory) {
  constexpr double kAlmostFull = 0.99;
  return 1 / (1 - std::min(cpu, kAlmostFull)) / (1 - std::min(memory, kAlmostFull));
}

double host_volume(const HostView& host) {
  return volume(cpu_share(host), ratio(host.memory.count, host.max.memory.count));
}

double volume_to_size(const VmView* vm) {
  return volume(ratio(vm->cpu.now.count, vm->vm->vcpus * 1'000),
                ratio(vm->memory.count, vm->from->max.memory.count)) /
         static_cast<double>(std::max<std::int64_t>(vm->memory.count, 1));
}

double predicted(const Observations& seen) {
  const double mean = std::reduce(seen.begin(), seen.end()) / static_cast<double>(seen.size());
  double covariance = 0, variance = 0;
  for (std::size_t i = 1; i < seen.size(); ++i) {
    covariance += (seen[i] - mean) * (seen[i - 1] - mean);
    variance += (seen[i - 1] - mean) * (seen[i - 1] - mean);
  }
  return mean + (variance > 0 ? covariance / variance : 0) * (seen.back() - mean);
}

class Sandpiper final : public Planner {
  static constexpr Limits kLimits{.overloaded = 0.75, .fill = 0.7};

  void review(ClusterView& cluster) override {
    HostViews hotspots;
    for (HostView& host : cluster.hosts())
      if (observe(host)) hotspots.push_back(&host);
    std::ranges::stable_sort(hotspots, std::greater{}, [](auto* it) { return host_volume(*it); });
    for (HostView* host : hotspots)
      relieve(cluster, *host);
    if (is_time_to_consolidate(cluster)) consolidate(cluster, kLimits);
  }

  // True if the host is a hotspot.
  bool observe(const HostView& host) {
    constexpr std::ptrdiff_t kNeeded = 3, kOfLast = 5, kKept = 30;
    if (!host.awake) return false;
    Observations& seen = seen_[host.host->name()];
    seen.push_back(cpu_share(host));
    if (std::ssize(seen) > kKept) seen.pop_front();
    const auto is_high = [](double load) { return load > kLimits.overloaded; };
    const auto last = seen.end() - std::min(kOfLast, std::ssize(seen));
    return std::count_if(last, seen.end(), is_high) >= kNeeded && is_high(predicted(seen));
  }

  static void relieve(ClusterView& cluster, HostView& host) {
    VmViews vms = worth_moving(cluster, host);
    std::ranges::stable_sort(vms, std::greater{}, volume_to_size);
    for (VmView* vm : vms) {
      if (!is_overloaded(host, kLimits)) return;
      if (HostView* to = target_for(cluster, *vm, kLimits, host_volume))
        send(cluster, *vm, *to, Motive::overload);
    }
    for (VmView* vm : vms)
      for (HostView* other : hosts_in_use(cluster))
        if (vm->host == &host && is_overloaded(host, kLimits)) try_swap(cluster, *vm, *other);
  }

  // The quietest VMs of `other` come to the hotspot, until `vm` fits there.
  static void try_swap(ClusterView& cluster, VmView& vm, HostView& other) {
    HostView& hotspot = *vm.host;
    const std::size_t before = cluster.steps();
    const Mcores load = hotspot.cpu.now;
    VmViews quiet = movable_on(cluster, other);
    std::ranges::stable_sort(quiet, {}, volume_to_size);
    for (VmView* each : quiet)
      if (!can_take(cluster, vm, other, kLimits) && is_allowed(cluster, *each, hotspot) &&
          hotspot.memory + each->memory <= hotspot.max.memory)
        send(cluster, *each, hotspot, Motive::exchange);
    if (can_take(cluster, vm, other, kLimits)) send(cluster, vm, other, Motive::overload);
    if (vm.host != &other || hotspot.cpu.now >= load) cluster.undo(before);
  }

  std::map<actors::HostId, Observations> seen_;
};

}  // namespace

std::unique_ptr<Planner> make_sandpiper(const Setup&) {
  return std::make_unique<Sandpiper>();
}

}  // namespace planners
