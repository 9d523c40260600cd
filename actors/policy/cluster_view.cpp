#include "actors/policy/cluster_view.h"

#include <algorithm>

#include "actors/policy/places.h"
#include "actors/pool/doubt.h"

namespace actors {

namespace {

constexpr std::int64_t kFull = 1'000;

std::int64_t share(std::int64_t used, std::int64_t most) {
  return most > 0 ? used * kFull / most : kFull;
}

Load minus(const Load& a, const Load& b) {
  return {{std::max(a.cpu.count - b.cpu.count, std::int64_t{0})},
          {std::max(a.memory.count - b.memory.count, std::int64_t{0})}};
}

void take_out(HostView& room, const Load& vm) {
  room.used = minus(room.used, vm);
  --room.vms;
}

// How many empty hosts the VMs need in addition to the `free` memory of other hosts.
std::int64_t more_hosts_for(std::vector<Kib> vms, std::vector<Kib> free, Kib of_empty_host) {
  const std::int64_t before = std::ssize(free);
  std::ranges::sort(vms, std::ranges::greater{});
  for (const Kib vm : vms) {
    auto gap = std::ranges::find_if(free, [&](Kib left) { return vm <= left; });
    if (gap == free.end()) gap = free.insert(gap, of_empty_host);
    gap->count -= vm.count;
  }
  return std::ssize(free) - before;
}

}  // namespace

bool HostView::fits(const Load& need) const {
  const Load sum = used + need;
  return sum.memory <= most.memory && (vms == 0 || sum.cpu <= most.cpu);
}

std::int64_t HostView::fullness(const Load& need) const {
  const Load sum = used + need;
  return std::max(share(sum.cpu.count, most.cpu.count), share(sum.memory.count, most.memory.count));
}

HostView ClusterView::read(const Host& host) const {
  const std::int64_t tickets = host.admission.tickets_out();
  HostView room{
      .host = &host,
      .used = Load{host.load.needed(), pool_->memory_of(host)} + host.admission.promised(),
      .most = host.terms.admission.most,
      .vms = std::ssize(host.use.residents) + std::ssize(host.to_start) + tickets,
      .free_tickets = host.terms.admission.tickets - tickets - host.admission.waiting(),
      .wait = wait_for(host),
      .awake = host.actor.state() == HostState::awake,
      .may_sleep = host.actor.sleeps_if_empty(),
      .refused_sleep = host.actor.power().refused_sleep()};
  for (const VmId& vm : host.use.leaving)
    if (!pool_->in_state(VmState::asking).contains(vm))
      take_out(room, {host.load.needed(vm), pool_->memory_of(vm)});
  return room;
}

std::vector<HostView>& ClusterView::all() const {
  views_.reserve(hosts_.size());
  for (const Host* host : hosts_.subspan(views_.size()))
    views_.push_back(read(*host));
  return views_;
}

// Null: the host is no target. For example, it was removed from conf.yaml.
HostView* ClusterView::find(const Host& host) const {
  const auto found = std::ranges::lower_bound(
      all(), host.position, {}, [](const HostView& room) { return room.host->position; });
  return found != views_.end() && found->host == &host ? &*found : nullptr;
}

HostView ClusterView::of(const Host& host) const {
  const HostView* known = views_.empty() ? nullptr : find(host);
  return known ? *known : read(host);
}

Load ClusterView::need(const VmId& vm) const {
  const Vm& known = pool_->vms.at(vm);
  const auto host = pool_->hosts.find(known.actor.host());
  const Mcores cpu = host == pool_->hosts.end() ? Mcores{} : host->second.load.needed(vm);
  return {cpu, pool_->memory_of(vm)};
}

Load ClusterView::need(const std::set<VmId>& vms) const {
  Load all;
  for (const VmId& vm : vms)
    all = all + need(vm);
  return all;
}

void ClusterView::move(const VmId& vm, const Host& from, const Host& to) {
  const Load load = need(vm);
  HostView& target = *find(to);
  steps_.push_back({vm, of(from), target});
  if (HostView* source = find(from)) take_out(*source, load);
  target.used = target.used + load;
  ++target.vms;
  --target.free_tickets;
  planned_.targets[vm] = to.name();
  planned_.coming[to.name()].insert(vm);
}

void ClusterView::undo(std::size_t kept) {
  for (; steps_.size() > kept; steps_.pop_back()) {
    const auto& [vm, from, to] = steps_.back();
    if (HostView* source = find(*from.host)) *source = from;
    *find(*to.host) = to;
    planned_.targets.erase(vm);
    planned_.coming[to.host->name()].erase(vm);
  }
}

template <class May>
const Host* ClusterView::best(const Load& need, const VmActor* vm, bool only_in_use,
                              const May& may_go_to) const {
  const Host* best = nullptr;
  Cost lowest{};
  for (const HostView& room : all()) {
    if (!room.wait || (only_in_use && !room.is_in_use()) || !room.fits(need)) continue;
    const Cost cost = cost_of(room, need, vm);
    if ((best && lowest <= cost) || !may_go_to(room)) continue;
    best = room.host;
    lowest = cost;
  }
  return best;
}

const Host* ClusterView::place(const VmId& vm, Partners partners) const {
  return best_for(vm, partners, false);
}

const Host* ClusterView::place_in_use(const VmId& vm) const {
  return best_for(vm, Partners::follow, true);
}

const Host* ClusterView::best_for(const VmId& vm, Partners partners, bool only_in_use) const {
  const std::set<VmId> group = group_of(vm);
  const Load sum = need(group);
  return best(sum, &pool_->vms.at(vm).actor, only_in_use, [&](const HostView& room) {
    if (group.size() > 1 && sum.cpu > room.most.cpu) return false;  // even if the host is empty
    return !why_not(*pool_, *room.host, vm, partners, planned_);
  });
}

// Nobody knows yet how much CPU the VM needs. It gets a free core if a host has one.
const Host* ClusterView::place(const ports::VmRequirements& vm) const {
  const auto may_go_to = [&](const HostView& room) {
    const Host& host = *room.host;
    const auto& most = host.terms.admission.vms;
    return host.actor.info() && (!most || room.vms < *most) && !why_in_doubt(*pool_, host.name()) &&
           !rule_against(*pool_, vm, host);
  };
  const Kib memory = pool_->least_memory(vm.memory);
  const Host* with_core = best({Mcores{1'000}, memory}, nullptr, false, may_go_to);
  return with_core ? with_core : best({{}, memory}, nullptr, false, may_go_to);
}

// Assumes that the fullest hosts fail, and that each empty host is as small as the smallest.
std::int64_t ClusterView::hosts_needed() const {
  std::vector<HostView> used;
  std::set<Kib> empty;
  for (const HostView& room : all()) {
    if (!room.wait || !room.host->actor.info()) continue;
    if (room.vms > 0) used.push_back(room);
    if (room.vms == 0) empty.insert(room.most.memory);
  }
  if (empty.empty()) return std::ssize(used);
  std::ranges::stable_sort(used, std::ranges::greater{},
                           [](const HostView& room) { return room.used.memory; });
  const auto working =
      used.begin() + std::min(std::ssize(used), pool_->settings.power.failover_hosts);
  std::vector<Kib> homeless, free;
  for (const HostView& failed : std::span{used.begin(), working})
    for (const std::set<VmId>* vms : vms_around(*failed.host, planned_))
      for (const VmId& vm : *vms)
        if (host_of(*pool_, vm, planned_) == failed.host->name())
          homeless.push_back(pool_->memory_of(vm));
  for (const HostView& room : std::span{working, used.end()})
    free.push_back(minus(room.most, room.used).memory);
  const std::int64_t left = std::ssize(free) + more_hosts_for(homeless, free, *empty.begin());
  return left == 0 ? 0 : left + pool_->settings.power.failover_hosts;
}

Mcores ClusterView::free_cpu() const {
  Mcores sum;
  for (const HostView& room : all())
    if (room.wait && room.vms > 0) sum = sum + minus(room.most, room.used).cpu;
  return sum;
}

// `vm` is null for a VM that does not exist yet. To wait for a ticket is cheaper than a slow wake.
ClusterView::Cost ClusterView::cost_of(const HostView& room, const Load& need,
                                       const VmActor* vm) const {
  const Host& host = *room.host;
  const bool rotate = pool_->settings.power.rotate && !room.awake;
  return {vm && vm->failed_to_reach(host.name()) ? 1 : 0,
          room.is_in_use() ? 0 : 1,
          room.refused_sleep ? 1 : 0,  // it is always awake, and would collect VMs
          room.has_ticket() || (!room.is_in_use() && host.actor.profile().is_slow()) ? 0 : 1,
          *room.wait,
          rotate ? host.actor.record().sleeps() : 0,
          room.vms > 0 ? -room.fullness(need) : 0};
}

}  // namespace actors
