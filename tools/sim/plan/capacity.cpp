#include "tools/sim/plan/capacity.h"

#include <algorithm>
#include <ranges>

#include "actors/policy/cluster_view.h"
#include "tools/sim/experiments/simulation.h"

namespace planning {

namespace {

using actors::ClusterView;
using actors::HostId;
using actors::HostView;
using actors::Mcores;

/// A simulated pool in which all hosts are awake, no VM has a load, and nothing moves. So memory,
/// rules and barriers decide where a VM fits. CPU counts for the whole pool, because the policy
/// spreads the load.
class StillPool {
 public:
  explicit StillPool(const Picture& picture)
      : picture_(picture), simulation_(still_scenario(picture), {.journal = false}) {
    simulation_.models().store().apply(picture.host_records);
    simulation_.run_until(reactor::Instant{picture.scenario.settings.window + Duration{5'000}});
    for (std::size_t place = 0; place < picture.scenario.vms.size(); ++place)
      places_.emplace(picture.scenario.vms[place].id.value(), place);
  }

  reactor::Instant now() const { return simulation_.loop().now(); }
  const actors::Pool& pool() const { return simulation_.reconciler().pool(); }
  std::size_t place_of(const actors::VmId& vm) const { return places_.at(vm); }

  /// Takes the hosts out of the view, and gives their VMs to others, the largest first.
  Loss lose(ClusterView& cluster, const std::vector<HostId>& hosts, Mcores load) const {
    Loss out{hosts};
    actors::VmViews vms;
    for (HostView& host : cluster.hosts()) {
      if (!std::ranges::contains(hosts, host.host->name())) continue;
      host.usable = false;
      vms.append_range(cluster.vms_on(host));
    }
    std::ranges::stable_sort(vms, std::ranges::greater{}, &actors::VmView::memory);
    for (actors::VmView* vm : vms) {
      if (HostView* to = cluster.place(*vm, actors::Partners::follow))
        cluster.move(*vm, *to, actors::Motive::evacuation, {});
      else
        out.stranded.push_back({vm->vm->name, why_stranded(cluster, *vm)});
    }
    out.peak_load = load;
    out.admitted_cpu = admitted_cpu(cluster);
    return out;
  }

  static Mcores admitted_cpu(ClusterView& cluster) {
    Mcores sum;
    for (const HostView& host : cluster.hosts())
      if (host.usable) sum += host.max.cpu - host.host->load.own();
    return sum;
  }

 private:
  static sim::Scenario still_scenario(const Picture& picture) {
    sim::Scenario out = scenario_of(picture);
    out.settings.dry_run = true;
    out.settings.schedule.clear();
    for (sim::HostModel& host : out.hosts)
      host.asleep = false;
    for (sim::VmModel& vm : out.vms)
      vm.load = std::vector<sim::LoadStep>{};
    return out;
  }

  // Names a barrier or a rule only if it keeps the VM from a host that has room.
  std::string why_stranded(ClusterView& cluster, const actors::VmView& vm) const {
    for (const HostView& host : cluster.hosts()) {
      if (!host.usable || !host.fits(vm.need(), vm.bindings)) continue;
      for (const experiments::Barrier& barrier : picture_.barriers[place_of(vm.id)])
        if (barrier.bars(host.host->name())) return barrier.why;
      if (const auto why = cluster.why_not(vm, host)) return to_text(*why);
    }
    return "no other host has enough free memory";
  }

  const Picture& picture_;
  experiments::Simulation simulation_;
  std::map<actors::VmId, std::size_t> places_;
};

// A VM that starts again takes the CPU of its new host, and need not be one that nemuri may move.
Picture for_restarts(Picture picture) {
  for (const Tie tie : {Tie::host_cpu, Tie::left_alone, Tie::local_network})
    lift(picture, tie);
  return picture;
}

/// Books one more VM where `nemuri create` would start it. Null: no host has room.
HostView* create_in(ClusterView& cluster, const actors::ports::VmRequirements& vm) {
  HostView* host = cluster.place(vm);
  if (host) cluster.reserve(vm, *host);
  return host;
}

// `created`: the places of the hosts of new VMs, each of which is like `vm`.
bool survives_with(const StillPool& still, const actors::ports::VmRequirements& vm,
                   std::span<const std::size_t> created, Mcores load) {
  return std::ranges::all_of(still.pool().in_order(), [&](const actors::Host* lost) {
    ClusterView cluster{still.now(), still.pool()};
    for (const std::size_t place : created)
      cluster.reserve(vm, cluster.hosts()[place]);
    if (!still.lose(cluster, {lost->name()}, load).is_survived()) return false;
    return std::ranges::all_of(created, [&](std::size_t place) {
      return place != lost->position || create_in(cluster, vm) != nullptr;
    });
  });
}

Mcores load_of_new_vm(const Picture& picture, std::int64_t vcpus, Mcores load) {
  std::int64_t all_vcpus = 0;
  for (const sim::VmModel& vm : picture.scenario.vms)
    all_vcpus += vm.vcpus;
  return load * vcpus / std::max<std::int64_t>(all_vcpus, 1);
}

// Each host has a gap that is too small for one more VM. These gaps change whenever VMs move, so
// one VM in twenty is held back, but at most one for each host.
std::int64_t without_margin(std::int64_t vms, std::int64_t hosts) {
  return vms >= Room::kMaxVms ? vms : vms - std::min(vms / 20, hosts);
}

}  // namespace

std::vector<Loss> fatal_losses(const Picture& picture, const Level& peak) {
  const Picture restarting = for_restarts(picture);
  const StillPool still{restarting};
  const Mcores load = peak.load_of(picture);
  std::vector<Loss> out;
  for (const actors::Host* host : still.pool().in_order()) {
    ClusterView cluster{still.now(), still.pool()};
    if (Loss loss = still.lose(cluster, {host->name()}, load); !loss.is_survived())
      out.push_back(std::move(loss));
  }
  return out;
}

// A VM that nemuri leaves alone can still be moved by its owner.
Loss retire(Picture& picture, const std::vector<HostId>& hosts, const Level& peak) {
  Picture moving = picture;
  lift(moving, Tie::left_alone);
  const StillPool still{moving};
  ClusterView cluster{still.now(), still.pool()};
  Loss out = still.lose(cluster, hosts, peak.load_of(picture));
  if (!out.stranded.empty()) return out;
  for (const actors::Move& move : cluster.moves()) {
    picture.scenario.vms[still.place_of(move.vm)].on = move.to;
    for (sim::HostModel& host : picture.scenario.hosts)
      if (host.plan.name == move.to) host.asleep = false;
  }
  for (const HostId& host : hosts)
    remove_host(picture, host);
  return out;
}

Room room_for(const Picture& picture, const VmSize& size, const Level& peak) {
  const Picture restarting = for_restarts(picture);
  const StillPool still{restarting};
  const actors::ports::VmRequirements vm =
      sim::requirements_of({}, {.name = "new",
                                .on = {},
                                .memory = size.memory + still.pool().settings.vm_overhead,
                                .load = {}});
  const Mcores load = peak.load_of(picture);
  Room out{.by_cpu = Room::kMaxVms, .cpu_of_each = load_of_new_vm(picture, size.vcpus, load)};

  ClusterView cluster{still.now(), still.pool()};
  const Mcores free_cpu = std::max(StillPool::admitted_cpu(cluster) - load, Mcores{});
  if (out.cpu_of_each > Mcores{})
    out.by_cpu = std::min(free_cpu.count / out.cpu_of_each.count, out.by_cpu);
  std::vector<std::size_t> created;
  while (std::ssize(created) < Room::kMaxVms) {
    const HostView* host = create_in(cluster, vm);
    if (!host) break;
    created.push_back(host->host->position.value());
  }
  out.by_memory = without_margin(std::ssize(created), std::ssize(cluster.hosts()));

  const auto survives = [&](std::int64_t count) {
    return survives_with(still, vm, std::span{created}.first(static_cast<std::size_t>(count)),
                         load + out.cpu_of_each * count);
  };
  if (!survives(0)) return out;
  const auto counts = std::views::iota(std::int64_t{0}, out.vms() + 1);
  const auto first_fatal = std::ranges::partition_point(counts, survives);
  out.with_spare = without_margin(first_fatal - counts.begin() - 1, std::ssize(cluster.hosts()));
  return out;
}

}  // namespace planning
