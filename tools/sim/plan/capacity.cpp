#include "tools/sim/plan/capacity.h"

#include <algorithm>
#include <ranges>

#include "actors/policy/cluster_view.h"
#include "tools/sim/experiments/simulation.h"
#include "tools/sim/plan/cpu_needs.h"

namespace planning {

namespace {

using actors::ClusterView;
using actors::HostId;
using actors::HostView;
using actors::Mcores;

Picture without_ties(Picture picture, std::initializer_list<Tie> ties) {
  for (const Tie tie : ties)
    lift(picture, tie);
  bar_small_hosts(picture);
  return picture;
}

// A VM that starts again takes the CPU of its new host, and need not be one that nemuri may move.
Picture for_restarts(const Picture& picture) {
  return without_ties(picture, {Tie::host_cpu, Tie::left_alone, Tie::local_network});
}

Mcores admitted_cpu(ClusterView& cluster, const std::set<HostId>& hosts) {
  Mcores sum;
  for (const HostView& host : cluster.hosts())
    if (host.usable && hosts.contains(host.host->name()))
      sum += host.max.cpu - host.host->load.own();
  return sum;
}

/// A simulated pool in which all hosts are awake, no VM has a load, and nothing moves. So memory,
/// rules and barriers decide where a VM fits, and cpu_needs.h whether the CPU is enough.
class StillPool {
 public:
  explicit StillPool(Picture picture)
      : picture_(std::move(picture)),
        needs_(cpu_needs_of(picture_)),
        simulation_(still_scenario(picture_), {.journal = false}) {
    simulation_.models().store().apply(picture_.host_records);
    simulation_.run_until(reactor::Instant{picture_.scenario.settings.window + Duration{5'000}});
    for (std::size_t place = 0; place < picture_.scenario.vms.size(); ++place)
      places_.emplace(picture_.scenario.vms[place].id.value(), place);
  }

  reactor::Instant now() const { return simulation_.loop().now(); }
  const actors::Pool& pool() const { return simulation_.reconciler().pool(); }
  const Picture& picture() const { return picture_; }
  const CpuNeed& need_of_all() const { return needs_.front(); }
  std::size_t place_of(const actors::VmId& vm) const { return places_.at(vm); }

  /// Takes the hosts out of the view, and gives their VMs to others. They go in the order of a
  /// maintenance, or else the largest first. `more_load` is that of VMs which the picture lacks.
  Loss lose(ClusterView& cluster, const std::vector<HostId>& hosts, Mcores more_load = {}) const {
    Loss out{hosts};
    actors::VmViews vms;
    for (HostView& host : cluster.hosts()) {
      if (!std::ranges::contains(hosts, host.host->name())) continue;
      host.usable = false;
      vms.append_range(cluster.vms_on(host));
    }
    const std::size_t before = cluster.steps();
    if (!place_all(cluster, vms).empty()) {
      cluster.undo(before);
      std::ranges::stable_sort(vms, std::ranges::greater{}, &actors::VmView::memory);
      out.stranded = place_all(cluster, vms);
      out.is_tight = true;
    }
    out.peak_load = need_of_all().peak + more_load;
    out.admitted_cpu = admitted_cpu(cluster, need_of_all().hosts);
    for (const CpuNeed& need : needs_ | std::views::drop(1))
      note_if_lacking(cluster, need, out);
    return out;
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

  std::vector<Loss::Stranded> place_all(ClusterView& cluster, const actors::VmViews& vms) const {
    std::vector<Loss::Stranded> out;
    for (actors::VmView* vm : vms) {
      if (HostView* to = cluster.place(*vm, actors::Partners::follow))
        cluster.move(*vm, *to, actors::Motive::evacuation, {});
      else
        out.push_back({vm->vm->name, why_stranded(cluster, *vm)});
    }
    std::ranges::sort(out, {}, &Loss::Stranded::vm);
    return out;
  }

  // A lack on hosts that stay as they are is not caused by this loss.
  static void note_if_lacking(ClusterView& cluster, const CpuNeed& need, Loss& loss) {
    const auto is_lost = [&](const HostId& host) {
      return std::ranges::contains(loss.hosts, host);
    };
    const Mcores admitted = admitted_cpu(cluster, need.hosts);
    if (std::ranges::none_of(need.hosts, is_lost) || need.peak - admitted <= loss.lacks_cpu())
      return;
    loss.peak_load = need.peak;
    loss.admitted_cpu = admitted;
    loss.confined_to.assign(need.hosts.begin(), need.hosts.end());
    std::erase_if(loss.confined_to, is_lost);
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

  const Picture picture_;
  const std::vector<CpuNeed> needs_;
  experiments::Simulation simulation_;
  std::map<actors::VmId, std::size_t> places_;
};

/// A view of a still pool, to which equal VMs are added.
class GrowingPool {
 public:
  GrowingPool(const StillPool& still, const NewVm& vm)
      : still_(still),
        example_(vm.example ? vm.example->id : std::nullopt),
        needs_(requirements_of(vm, still.pool().settings.vm_overhead)),
        cluster_(still.now(), still.pool()),
        added_(cluster_.hosts().size()) {}

  ClusterView& cluster() { return cluster_; }

  /// Books one more VM where `nemuri create` would start it. None: no host has room.
  std::optional<std::size_t> create() {
    const HostView* host = cluster_.place(needs_, std::bind_front(&GrowingPool::suits, this));
    if (!host) return std::nullopt;
    add_to(host->host->position.value());
    return host->host->position;
  }

  void add_to(std::size_t host) {
    cluster_.reserve(needs_, cluster_.hosts()[host]);
    ++added_[host];
  }

 private:
  // A new VM gets its own disks and CPU, but the rules and the kind of memory of its example.
  static actors::ports::VmRequirements requirements_of(const NewVm& vm, actors::Kib overhead) {
    sim::VmModel model = vm.example.value_or(sim::VmModel{});
    model.memory = vm.memory + overhead;
    return sim::requirements_of({}, model);
  }

  // The filters count only VMs that exist for a rule with `at_most`.
  bool suits(const HostView& host) {
    const auto is_full = [&](const actors::RuleGroups::Group& group) {
      if (group.rule.at_most == 0 || !example_ || !group.has(*example_)) return false;
      const auto is_member = [&](const actors::VmView* one) { return group.has(one->id); };
      return std::ranges::count_if(cluster_.vms_on(host), is_member) +
                 added_[host.host->position.value()] >=
             group.rule.at_most;
    };
    return !still_.picture().closed_hosts.contains(host.host->name()) &&
           std::ranges::none_of(still_.pool().rules.all(), is_full);
  }

  const StillPool& still_;
  const std::optional<actors::VmId> example_;
  const actors::ports::VmRequirements needs_;
  ClusterView cluster_;
  std::vector<std::int64_t> added_;  ///< to each host
};

// `created`: the places of the hosts of new VMs, which have the load `load` together.
bool survives_with(const StillPool& still, const NewVm& vm, std::span<const std::size_t> created,
                   Mcores load) {
  return std::ranges::all_of(still.pool().in_order(), [&](const actors::Host* lost) {
    GrowingPool pool{still, vm};
    for (const std::size_t place : created)
      pool.add_to(place);
    if (!still.lose(pool.cluster(), {lost->name()}, load).is_survived()) return false;
    return std::ranges::all_of(
        created, [&](std::size_t place) { return place != lost->position || pool.create(); });
  });
}

Mcores load_of_new_vm(const StillPool& still, std::int64_t vcpus) {
  std::int64_t all_vcpus = 0;
  for (const sim::VmModel& vm : still.picture().scenario.vms)
    all_vcpus += vm.vcpus;
  return still.need_of_all().peak * vcpus / std::max<std::int64_t>(all_vcpus, 1);
}

Mcores free_cpu_of(const StillPool& still, ClusterView& cluster) {
  std::set<HostId> open = still.need_of_all().hosts;
  std::erase_if(open,
                [&](const auto& host) { return still.picture().closed_hosts.contains(host); });
  return std::max(admitted_cpu(cluster, open) - still.need_of_all().peak, Mcores{});
}

// Each host has a gap that is too small for one more VM. These gaps change whenever VMs move, so
// one VM in twenty is held back, but at most one for each host.
std::int64_t without_margin(std::int64_t vms, std::int64_t hosts) {
  return vms >= Room::kMaxVms ? vms : vms - std::min(vms / 20, hosts);
}

}  // namespace

std::vector<Loss> fatal_losses(const Picture& picture) {
  const StillPool still{for_restarts(picture)};
  std::vector<Loss> out;
  for (const actors::Host* host : still.pool().in_order()) {
    ClusterView cluster{still.now(), still.pool()};
    if (Loss loss = still.lose(cluster, {host->name()}); !loss.is_survived())
      out.push_back(std::move(loss));
  }
  return out;
}

// A VM that nemuri leaves alone can still be moved by its owner.
Loss retire(Picture& picture, const std::vector<HostId>& hosts) {
  const StillPool still{without_ties(picture, {Tie::left_alone})};
  ClusterView cluster{still.now(), still.pool()};
  Loss out = still.lose(cluster, hosts);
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

Room room_for(const Picture& picture, const NewVm& vm) {
  const StillPool still{for_restarts(picture)};
  const std::int64_t hosts = std::ssize(picture.scenario.hosts);
  GrowingPool pool{still, vm};
  Room out{.by_cpu = Room::kMaxVms, .cpu_of_each = load_of_new_vm(still, vm.vcpus)};
  if (out.cpu_of_each > Mcores{})
    out.by_cpu =
        std::min(free_cpu_of(still, pool.cluster()).count / out.cpu_of_each.count, out.by_cpu);

  std::vector<std::size_t> created;
  while (std::ssize(created) < Room::kMaxVms) {
    const auto host = pool.create();
    if (!host) break;
    created.push_back(*host);
  }
  out.by_memory = without_margin(std::ssize(created), hosts);

  const auto survives = [&](int count) {
    return survives_with(still, vm, std::span{created}.first(static_cast<std::size_t>(count)),
                         out.cpu_of_each * count);
  };
  if (!survives(0)) return out;
  const auto counts = std::views::iota(0, static_cast<int>(out.vms()) + 1);
  const auto first_fatal = std::ranges::partition_point(counts, survives);
  out.with_spare = without_margin(first_fatal - counts.begin() - 1, hosts);
  return out;
}

}  // namespace planning
