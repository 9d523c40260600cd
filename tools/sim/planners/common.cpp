#include "tools/sim/planners/common.h"

#include <algorithm>

namespace planners {

namespace {

VmViews busiest_first(VmViews vms) {
  std::ranges::stable_sort(vms, std::greater{}, [](const VmView* vm) { return vm->cpu.now; });
  return vms;
}

// Among empty hosts, prefers one that is large enough, then the one that is ready first.
std::tuple<bool, double, actors::ReadyRank, std::int64_t> rank_of(const HostView& host,
                                                                  const VmView& vm,
                                                                  const Rank& rank) {
  if (host.is_in_use()) return {false, rank(host), {}, 0};
  return {true, vm.cpu.now > host.capacity ? 1 : 0, host.rank, -host.capacity.count};
}

bool move_to_fullest(ClusterView& cluster, VmView& vm, const HostViews& hosts,
                     const Limits& limits) {
  HostView* best = nullptr;
  for (HostView* host : hosts)
    if (host->is_in_use() && (!best || least_room(*host) < least_room(*best)) &&
        can_take(cluster, vm, *host, limits))
      best = host;
  if (best) send(cluster, vm, *best, Motive::drain);
  return best != nullptr;
}

}  // namespace

// The first review waits, too, because the loads are not measured yet.
actors::Plan Planner::plan(ClusterView& cluster) {
  constexpr Duration kEvery = 10s;
  if (!review_at_) review_at_ = cluster.now() + kEvery;
  if (cluster.now() < *review_at_) return {};
  review_at_ = cluster.now() + kEvery;
  ++reviews_;
  review(cluster);
  return {.moves = cluster.moves()};
}

bool Planner::is_time_to_consolidate(const ClusterView& cluster) const {
  const actors::Pool& pool = cluster.pool();
  const auto drains = [&](const auto& vm) {
    return pool.vms.at(vm).actor.motive() == Motive::drain;
  };
  return reviews_ % 3 == 0 &&
         std::ranges::none_of(pool.in_state(actors::VmState::pending), drains) &&
         std::ranges::none_of(pool.waiting(), drains);
}

double ratio(std::int64_t part, std::int64_t whole) {
  return static_cast<double>(part) / static_cast<double>(std::max<std::int64_t>(whole, 1));
}

double cpu_share(const HostView& host, Mcores more) {
  return ratio((host.cpu.now + more).count, host.capacity.count);
}

bool is_overloaded(const HostView& host, const Limits& limits) {
  return host.awake && host.vms > 1 && cpu_share(host) > limits.overloaded;
}

HostViews hosts_in_use(ClusterView& cluster) {
  HostViews out;
  for (HostView& host : cluster.hosts())
    if (host.is_in_use()) out.push_back(&host);
  std::ranges::stable_sort(out, {}, [](const HostView* host) { return host->fullness(); });
  return out;
}

VmViews movable_on(ClusterView& cluster, const HostView& host) {
  VmViews vms = cluster.vms_on(host);
  std::erase_if(vms, [](const VmView* vm) { return !vm->movable || vm->host != vm->from; });
  return vms;
}

VmViews worth_moving(ClusterView& cluster, const HostView& host) {
  VmViews vms = movable_on(cluster, host);
  std::erase_if(vms,
                [&](const VmView* vm) { return vm->cpu.now.count * 100 < host.capacity.count; });
  return vms;
}

bool is_allowed(const ClusterView& cluster, const VmView& vm, const HostView& to) {
  return &to != vm.host && to.usable && !cluster.why_not(vm, to, actors::Partners::stay);
}

bool is_sending(const HostView& host) {
  return !host.host->use.leaving.empty();
}

bool can_take(const ClusterView& cluster, const VmView& vm, const HostView& to,
              const Limits& limits) {
  return to.fits(vm.need(), vm.bindings) &&
         (to.vms == 0 || cpu_share(to, vm.cpu.now) <= limits.fill) && !is_sending(to) &&
         is_allowed(cluster, vm, to);
}

HostView* target_for(ClusterView& cluster, const VmView& vm, const Limits& limits,
                     const Rank& rank) {
  HostView* best = nullptr;
  for (HostView& host : cluster.hosts())
    if (host.usable && (!best || rank_of(host, vm, rank) < rank_of(*best, vm, rank)) &&
        can_take(cluster, vm, host, limits))
      best = &host;
  return best;
}

double least_room(const HostView& host) {
  return -static_cast<double>(host.fullness());
}

// Only a journal would show the reason, and these planners write none. So a rough one is enough.
void send(ClusterView& cluster, VmView& vm, HostView& to, Motive motive) {
  using enum actors::ReasonCode;
  cluster.move(vm, to, motive,
               {.code = motive == Motive::drain ? host_drained : peak_expected,
                .about = vm.host->host->name().text});
}

void expect_loads(ClusterView& cluster, const std::function<Mcores(const VmView&)>& expected) {
  for (HostView* host : hosts_in_use(cluster))
    for (VmView* vm : cluster.vms_on(*host)) {
      const Mcores load = std::max(vm->cpu.now, expected(*vm));
      host->cpu.now.count += load.count - vm->cpu.now.count;
      vm->cpu.now = load;
    }
}

void relieve_overloads(ClusterView& cluster, const Limits& limits, Motive motive) {
  for (HostView& host : cluster.hosts()) {
    if (!is_overloaded(host, limits)) continue;
    for (VmView* vm : busiest_first(worth_moving(cluster, host))) {
      if (HostView* to = target_for(cluster, *vm, limits, least_room))
        send(cluster, *vm, *to, motive);
      if (!is_overloaded(host, limits)) break;
    }
  }
}

void consolidate(ClusterView& cluster, const Limits& limits) {
  const HostViews hosts = hosts_in_use(cluster);
  for (HostView* host : hosts) {
    if (!host->awake || !host->may_sleep) continue;
    const VmViews vms = busiest_first(movable_on(cluster, *host));
    const std::size_t before = cluster.steps();
    const auto moves = [&](VmView* vm) {
      return vm->asks && move_to_fullest(cluster, *vm, hosts, limits);
    };
    if (std::ssize(vms) < host->vms || !std::ranges::all_of(vms, moves)) cluster.undo(before);
  }
}

}  // namespace planners
