#include "actors/policy/slow_drains.h"

#include <algorithm>
#include <utility>

namespace actors {

namespace {

bool can_swap(const Pool& pool) {
  return std::ranges::any_of(pool.in_order(), [](const Host* host) {
    return host->swap.usable > Kib{} && host->use.reclaimable > Kib{};
  });
}

bool fits_now(ClusterView& cluster, const VmViews& group, const HostView& to) {
  Load need;
  Bindings bindings;
  for (const VmView* vm : group) {
    if (cluster.why_not(*vm, to)) return false;
    need = need + vm->need();
    std::ranges::copy(vm->bindings, std::back_inserter(bindings));
  }
  return to.fits(need, bindings);
}

// Returns the room that the other moves need. The largest VMs come first in a drain. A smaller one
// must not pass them, because the last VM needs room for its full size beside all others.
Rooms move_what_fits(ClusterView& cluster, const std::vector<Move>& moves) {
  Rooms wanted;
  for (const Move& move : moves) {
    VmView& vm = cluster.vm(move.vm);
    HostView& to = *cluster.find(cluster.pool().hosts.at(move.to));
    if (vm.host == &to) continue;  // with its partner
    const VmViews group = cluster.group_of(vm);
    if (wanted.contains(move.to) || !fits_now(cluster, group, to)) {
      wanted[move.to] += vm.memory;
      continue;
    }
    for (VmView* each : group)
      cluster.move(*each, to, move.motive, move.why);
  }
  return wanted;
}

}  // namespace

// A VM may be busy for some minutes, or a need may rise and fall. The targets keep their room
// meanwhile.
bool SlowDrains::resume(ClusterView& reserved, Consolidation& consolidation, Plan& plan) {
  std::vector<HostView*> hosts;
  std::erase_if(hosts_, [&](const auto& entry) {
    const auto host = reserved.pool().hosts.find(entry.first);
    HostView* view = host == reserved.pool().hosts.end() ? nullptr : reserved.find(host->second);
    if (!view || view->vms == 0) return true;
    const bool gives_up =
        !view->may_sleep || reserved.now() >= entry.second + tuning::kSlowDrainGivesUp;
    if (gives_up)
      plan.drains.push_back({entry.first, {ReasonCode::slow_drain_given_up}});
    else
      hosts.push_back(view);
    return gives_up;
  });
  const std::vector<Note> drains = consolidation.resume(hosts);
  for (const Note& drain : drains)
    hosts_[drain.host] = reserved.now();
  return !drains.empty();
}

void SlowDrains::review(ClusterView& cluster, reactor::Instant began, Mcores headroom, Plan& plan) {
  if (!can_swap(cluster.pool())) {
    for (const auto& [host, placed_at] : std::exchange(hosts_, {}))
      plan.drains.push_back({host, {ReasonCode::slow_drain_given_up}});
    plan.rooms = Rooms{};
    return;
  }
  ClusterView reserved{cluster.now(), cluster.pool(), {}, Counting::reservations};
  Consolidation consolidation{reserved, began, headroom};
  if (hosts_.empty()) {
    for (Note& drain : consolidation.run(next_drain_)) {
      hosts_[drain.host] = cluster.now();
      drain.why.code = ReasonCode::slow_drain_planned;
      plan.drains.push_back(std::move(drain));
    }
  } else if (!resume(reserved, consolidation, plan) && !hosts_.empty()) {
    return;
  }
  plan.rooms = move_what_fits(cluster, reserved.moves());
}

}  // namespace actors
