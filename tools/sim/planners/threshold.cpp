// A fixed threshold. Source: [17] Khanna, Beaty, Kar, Kochut, NOMS 2006.
//
// If a host is above the threshold, the cheapest VM whose move ends the violation leaves. It goes
// to the host with the least room that is enough. A new host starts only if no host has room.
//
// Our guesses: The threshold is 90 %. The cost of a move is the VM's CPU times its memory. If no
// single VM ends the violation, the busiest leaves first. For the paper's low mark, at which a host
// is emptied, we use consolidate().
#include <algorithm>

#include "tools/sim/planners/common.h"

namespace planners {

namespace {

class Threshold final : public Planner {
  static constexpr Limits kLimits{};

  void review(ClusterView& cluster) override {
    for (HostView& host : cluster.hosts())
      while (is_overloaded(host, kLimits) && move_one(cluster, host)) {
      }
    if (is_time_to_consolidate(cluster)) consolidate(cluster, kLimits);
  }

  static bool move_one(ClusterView& cluster, const HostView& host) {
    VmViews vms = worth_moving(cluster, host);
    std::ranges::stable_sort(vms, {}, preference);
    return std::ranges::any_of(vms, [&](VmView* vm) {
      HostView* to = target_for(cluster, *vm, kLimits, least_room);
      if (to) send(cluster, *vm, *to, Motive::overload);
      return to != nullptr;
    });
  }

  // Lower is better.
  static std::pair<bool, std::int64_t> preference(const VmView* vm) {
    const std::int64_t cpu = vm->cpu.now.count;
    const bool violation_stays = cpu_share(*vm->host, Mcores{-cpu}) > kLimits.overloaded;
    return {violation_stays, violation_stays ? -cpu : cpu * vm->memory.count};
  }
};

}  // namespace

std::unique_ptr<Planner> make_threshold(const Setup&) {
  return std::make_unique<Threshold>();
}

}  // namespace planners
