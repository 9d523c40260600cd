#include "actors/policy/memory_moves.h"

#include "actors/pool/blockers.h"
#include "actors/pool/memory.h"

namespace actors {

namespace {

/// What a host gains at least when this VM leaves it.
Kib reservation_of(const VmView& vm) {
  return vm.memory - vm.vm->reclaimable;
}

/// One VM of each group that may move: the smallest that frees `excess`, or else the largest, comes
/// first. A paused VM comes last, because it can continue as soon as another VM has left.
VmViews by_fit(ClusterView& cluster, const HostView& host, Kib excess) {
  VmViews out = cluster.vms_on(host);
  std::erase_if(out, [&](VmView* vm) {
    return !std::ranges::all_of(cluster.group_of(*vm), &VmView::movable);
  });
  std::ranges::stable_sort(out, {}, [&](const VmView* vm) {
    const Kib frees = reservation_of(*vm);
    return std::tuple{waits_for_memory(*vm->vm), frees < excess, std::abs((frees - excess).count),
                      vm->cpu.now};
  });
  return out;
}

/// False: no VM has a target that `suits`.
bool move_one(ClusterView& cluster, const HostView& host, Kib excess, Motive motive,
              const Reason& why, const auto& suits) {
  return std::ranges::any_of(by_fit(cluster, host, excess), [&](VmView* vm) {
    HostView* to = cluster.place(*vm, Partners::follow);
    if (!to || !suits(*vm, *to)) return false;
    for (VmView* each : cluster.group_of(*vm))
      cluster.move(*each, *to, motive, why);
    return true;
  });
}

// VMs leave until the host has its whole room for growth again. A host wakes only for those that
// must leave.
void relieve_host(ClusterView& cluster, const HostView& host) {
  const auto cold = [&] {
    Kib sum;
    if (host.host->swap.usable > Kib{})
      for (const VmView* vm : cluster.vms_on(host))
        sum += vm->vm->reclaimable;
    return sum;
  };
  const auto lack = [&] { return lack_of_memory(*host.host, -host.unclaimed, cold()); };
  const auto excess = [&] { return -host.unclaimed - gain_by_swap(*host.host, cold()); };
  if (lack() <= Kib{}) return;
  const Reason why{ReasonCode::memory_short,
                   {(host.max.memory + lack()).count, host.max.memory.count},
                   host.host->name().text};
  const auto moves_to = [&](const auto& suits) {
    return move_one(cluster, host, excess(), Motive::evacuation, why, suits);
  };
  const auto awake = [](const VmView&, const HostView& to) { return to.awake; };
  const auto any = [&](const VmView&, const HostView& to) {
    return to.is_in_use() || lack() > Kib{};
  };
  while (excess() > Kib{} && (moves_to(awake) || moves_to(any))) {
  }
}

}  // namespace

Plan relieve_memory(ClusterView& cluster) {
  const Pool& pool = cluster.pool();
  Plan plan;
  for (const Host* host : cluster.scope().hosts) {
    const std::size_t before = cluster.steps();
    relieve_host(cluster, *cluster.find(*host));
    if (cluster.steps() > before || !host->use.leaving.empty()) continue;
    plan.notes.push_back(
        {host->name(),
         why_source_keeps(pool, host->use.sorted.front())
             .value_or(Reason{ReasonCode::memory_stays_short, {}, host->name().text})});
  }
  plan.moves = cluster.moves();
  return plan;
}

bool could_end_swapping(ClusterView& cluster) {
  Kib unclaimed;
  bool any = false;
  for (const HostView& host : cluster.hosts()) {
    if (!host.awake || !host.is_in_use()) continue;
    unclaimed += host.unclaimed;
    any |= host.unclaimed < Kib{} && host.cold > Kib{};
  }
  return any && unclaimed >= Kib{};
}

void spread_memory(ClusterView& cluster) {
  const auto has_room = [&](VmView& vm, const HostView& to) {
    return to.awake && to.is_in_use() && vm.memory <= to.unclaimed &&
           to.cpu.peak + vm.cpu.peak <= to.max.cpu && cluster.group_of(vm).size() == 1;
  };
  for (const HostView& host : cluster.hosts()) {
    const Reason why{.code = ReasonCode::memory_spread, .about = host.host->name().text};
    while (host.unclaimed < Kib{} &&
           move_one(cluster, host, -host.unclaimed, Motive::rebalance, why, has_room)) {
    }
  }
}

}  // namespace actors
