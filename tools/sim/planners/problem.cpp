#include "tools/sim/planners/problem.h"

#include <algorithm>
#include <limits>

namespace planners {

namespace {

Shares shares_of(const HostView& host, Mcores cpu, actors::Kib memory) {
  return {ratio(cpu.count, host.capacity.count), ratio(memory.count, host.max.memory.count)};
}

Bin bin_of(HostView& host, const VmViews& items, const Limits& limits) {
  actors::Load fixed{host.cpu.now, host.memory};
  std::int64_t fixed_vms = host.vms;
  for (const VmView* vm : items) {
    if (vm->host != &host) continue;
    fixed.cpu.count -= vm->cpu.now.count;
    fixed.memory.count -= vm->memory.count;
    --fixed_vms;
  }
  const Shares taken = shares_of(host, fixed.cpu, fixed.memory);
  const double fill = std::min(limits.fill, ratio(host.max.cpu.count, host.capacity.count));
  return {&host, {fill - taken[0], 1 - taken[1]}, {}, fixed_vms > 0 || !host.may_sleep};
}

// A VM that is too busy for any host may have one for itself, unless that host is smaller.
std::optional<Shares> size_in(const ClusterView& cluster, const VmView& vm, const Bin& bin) {
  const HostView& host = *bin.host;
  if (&host != vm.host && !is_allowed(cluster, vm, host)) return std::nullopt;
  Shares size = shares_of(host, std::max(vm.cpu.now, Mcores{1}), vm.memory);
  const bool can_be_alone = host.vms == 0 || !bin.stays_on || (&host == vm.host && host.vms == 1);
  if (can_be_alone && host.capacity >= vm.host->capacity && bin.room[0] > 0)
    size[0] = std::min(size[0], bin.room[0]);
  return size;
}

Item item_of(const ClusterView& cluster, VmView& vm, const std::vector<Bin>& bins) {
  const auto home = std::ranges::find(bins, vm.host, &Bin::host) - bins.begin();
  Item item{&vm, static_cast<std::size_t>(home), {}};
  for (const Bin& bin : bins)
    item.size.push_back(size_in(cluster, vm, bin));
  return item;
}

}  // namespace

Assignment Problem::present() const {
  Assignment out(items.size());
  std::ranges::transform(items, out.begin(), &Item::home);
  return out;
}

std::vector<Shares> Problem::used(const Assignment& assignment) const {
  std::vector<Shares> out(bins.size());
  for (std::size_t i = 0; i < items.size(); ++i)
    for (std::size_t kind = 0; kind < 2; ++kind)
      out[assignment[i]][kind] += (*items[i].size[assignment[i]])[kind];
  return out;
}

double Problem::cost(const Assignment& assignment) const {
  constexpr double kRounding = 1e-6;
  const std::vector<Shares> use = used(assignment);
  double sum = 0;
  for (std::size_t b = 0; b < bins.size(); ++b) {
    if (bins[b].stays_on || use[b][0] > 0) ++sum;
    for (std::size_t kind = 0; kind < 2; ++kind) {
      const double excess = use[b][kind] - bins[b].room[kind];
      if (excess > bins[b].excess[kind] + kRounding) return std::numeric_limits<double>::infinity();
      if (excess > kRounding) sum += kExcessCost * excess;
    }
  }
  return sum;
}

Problem make_problem(const ClusterView& cluster, const HostViews& hosts, const VmViews& vms,
                     const Limits& limits) {
  Problem out;
  for (HostView* host : hosts)
    out.bins.push_back(bin_of(*host, vms, limits));
  for (VmView* vm : vms)
    out.items.push_back(item_of(cluster, *vm, out.bins));
  const std::vector<Shares> use = out.used(out.present());
  for (std::size_t b = 0; b < use.size(); ++b)
    for (std::size_t kind = 0; kind < 2; ++kind)
      out.bins[b].excess[kind] = std::max(use[b][kind] - out.bins[b].room[kind], 0.0);
  return out;
}

}  // namespace planners
