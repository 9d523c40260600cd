#include "tools/sim/plan/cpu_needs.h"

#include <algorithm>

namespace planning {

namespace {

using HostSet = std::set<actors::HostId>;
using LoadSeries = std::vector<std::int64_t>;  // mcores, in each step of the picture

HostSet hosts_for(const Picture& picture, std::size_t vm) {
  HostSet out{picture.scenario.vms[vm].on};
  for (const sim::HostModel& host : picture.scenario.hosts)
    if (!is_barred(picture.barriers[vm], host.plan.name)) out.insert(host.plan.name);
  return out;
}

void add_series(LoadSeries& sum, const auto& values, std::int64_t factor) {
  sum.resize(values.size());
  for (std::size_t step = 0; step < values.size(); ++step)
    sum[step] += values[step] * factor;
}

}  // namespace

std::vector<CpuNeed> cpu_needs_of(const Picture& picture) {
  std::map<HostSet, LoadSeries> loads;
  for (std::size_t place = 0; place < picture.scenario.vms.size(); ++place) {
    const sim::VmModel& vm = picture.scenario.vms[place];
    add_series(loads[hosts_for(picture, place)], trace_of(vm).per_mille, vm.vcpus);
  }
  const auto need_on = [&](const HostSet& hosts) {
    LoadSeries sum{0};
    for (const auto& [its_hosts, load] : loads)
      if (std::ranges::includes(hosts, its_hosts)) add_series(sum, load, 1);
    return CpuNeed{hosts, {std::ranges::max(sum)}};
  };
  HostSet all;
  for (const sim::HostModel& host : picture.scenario.hosts)
    all.insert(host.plan.name);
  std::vector out{need_on(all)};
  for (const auto& [hosts, load] : loads)
    if (hosts != all) out.push_back(need_on(hosts));
  return out;
}

void bar_small_hosts(Picture& picture) {
  for (std::size_t place = 0; place < picture.scenario.vms.size(); ++place) {
    const sim::VmModel& vm = picture.scenario.vms[place];
    const actors::Mcores peak{std::ranges::max(trace_of(vm).per_mille) * vm.vcpus};
    experiments::Barrier barrier{Tie::other, "the other hosts have too few cores for its load"};
    for (const sim::HostModel& host : picture.scenario.hosts)
      if (host.capacity < peak) barrier.hosts.insert(host.plan.name);
    if (!barrier.hosts.empty()) picture.barriers[place].push_back(std::move(barrier));
  }
}

}  // namespace planning
