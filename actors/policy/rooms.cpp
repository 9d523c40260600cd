#include "actors/policy/rooms.h"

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

bool Room::is_in_use() const {
  return host->actor.state() == HostState::awake && (vms > 0 || !host->plan.may_sleep);
}

bool Room::fits(const Load& need) const {
  const Load sum = used + need;
  return sum.memory <= most.memory && (vms == 0 || sum.cpu <= most.cpu);
}

std::int64_t Room::fullness(const Load& need) const {
  const Load sum = used + need;
  return std::max(share(sum.cpu.count, most.cpu.count), share(sum.memory.count, most.memory.count));
}

Rooms::Rooms(const Pool& pool) : pool_(&pool) {
  for (const Host* host : pool.in_order()) {
    const Load coming = host->desk.promised();
    rooms_.push_back({.host = host,
                      .used = Load{host->load.needed(), pool.memory_of(*host)} + coming,
                      .most = host->terms.desk.most,
                      .vms = std::ssize(host->use.residents) + std::ssize(host->to_start) +
                             host->desk.tickets_out(),
                      .coming = host->desk.tickets_out() + host->desk.waiting()});
  }
  note_leaving();
}

void Rooms::note_leaving() {
  for (const VmState state : {VmState::waiting, VmState::moving})
    for (const VmId& vm : pool_->in_state(state)) {
      const auto host = pool_->hosts.find(pool_->vms.at(vm).actor.host());
      if (host == pool_->hosts.end() || !host->second.order) continue;
      Room& room = rooms_[*host->second.order];
      room.used = minus(room.used, need(vm));
      --room.vms;
    }
}

Load Rooms::need(const VmId& vm) const {
  const Vm& known = pool_->vms.at(vm);
  const auto host = pool_->hosts.find(known.actor.host());
  const Mcores cpu = host == pool_->hosts.end() ? Mcores{} : host->second.load.needed(vm);
  return {cpu, pool_->memory_of(vm)};
}

Load Rooms::need(const std::set<VmId>& vms) const {
  Load all;
  for (const VmId& vm : vms)
    all = all + need(vm);
  return all;
}

void Rooms::move(const VmId& vm, const Host& from, const Host& to) {
  const Load load = need(vm);
  if (from.order) {  // a host that was removed from conf.yaml has no room
    Room& left = rooms_[*from.order];
    left.used = minus(left.used, load);
    --left.vms;
  }
  rooms_[*to.order].used = rooms_[*to.order].used + load;
  ++rooms_[*to.order].vms;
  ++rooms_[*to.order].coming;
  planned_[vm] = to.plan.name;
}

template <class May>
const Host* Rooms::best(const Load& need, const VmActor* vm, const May& may_go_to) const {
  const Room* best = nullptr;
  for (const Room& room : rooms_) {
    if (!wait_for(*room.host) || !room.fits(need)) continue;
    if (best && cost_of(*best, need, vm) <= cost_of(room, need, vm)) continue;
    if (may_go_to(*room.host)) best = &room;
  }
  return best ? best->host : nullptr;
}

const Host* Rooms::place(const VmId& vm, Partners partners) const {
  return best_for(vm, partners, false);
}

const Host* Rooms::place_in_use(const VmId& vm) const {
  return best_for(vm, Partners::follow, true);
}

const Host* Rooms::best_for(const VmId& vm, Partners partners, bool only_in_use) const {
  const std::set<VmId> group = group_of(vm);
  const Load all = need(group);
  return best(all, &pool_->vms.at(vm).actor, [&](const Host& host) {
    if (only_in_use && !of(host).is_in_use()) return false;
    if (group.size() > 1 && all.cpu > of(host).most.cpu) return false;  // even if the host is empty
    return !why_not(*pool_, host, vm, partners, planned_);
  });
}

// Nobody knows yet how much CPU the VM needs. It gets a free core if a host has one.
const Host* Rooms::place(const ports::VmNeeds& vm) const {
  const auto may_go_to = [&](const Host& host) {
    const auto& most = host.terms.desk.vms;
    return host.hello && (!most || of(host).vms < *most) && !why_in_doubt(*pool_, host.plan.name) &&
           !rule_against(*pool_, vm, host);
  };
  const Kib memory = pool_->least_memory(vm.memory);
  const Host* with_core = best({Mcores{1'000}, memory}, nullptr, may_go_to);
  return with_core ? with_core : best({{}, memory}, nullptr, may_go_to);
}

// Assumes that the fullest hosts fail, and that each empty host is as small as the smallest.
std::int64_t Rooms::hosts_needed() const {
  std::vector<Room> used;
  std::set<Kib> empty;
  for (const Room& room : rooms_) {
    if (!wait_for(*room.host) || !room.host->hello) continue;
    if (room.vms > 0) used.push_back(room);
    if (room.vms == 0) empty.insert(room.most.memory);
  }
  if (empty.empty()) return std::ssize(used);
  std::ranges::stable_sort(used, std::ranges::greater{},
                           [](const Room& room) { return room.used.memory; });
  std::set<HostId> failed;
  std::vector<Kib> free;
  for (const Room& room : used) {
    if (std::ssize(failed) < pool_->settings.power.spare)
      failed.insert(room.host->plan.name);
    else
      free.push_back(minus(room.most, room.used).memory);
  }
  const std::int64_t left = std::ssize(free) + more_hosts_for(vms_on(failed), free, *empty.begin());
  return left == 0 ? 0 : left + pool_->settings.power.spare;
}

std::vector<Kib> Rooms::vms_on(const std::set<HostId>& hosts) const {
  std::vector<Kib> out;
  for (const auto& [id, vm] : pool_->vms)
    if (hosts.contains(host_of(*pool_, id, planned_))) out.push_back(pool_->memory_of(id));
  return out;
}

// `vm` is null for a VM that does not exist yet.
std::array<std::int64_t, 8> Rooms::cost_of(const Room& room, const Load& need,
                                           const VmActor* vm) const {
  const Host& host = *room.host;
  const bool awake = host.actor.state() == HostState::awake;
  const bool rotate = pool_->settings.power.rotate && !awake;
  return {vm && vm->failed_to_reach(host.plan.name) ? 1 : 0,
          room.is_in_use() ? 0 : 1,
          host.actor.refused_sleep() ? 1 : 0,  // it is always awake, and would collect VMs
          room.has_ticket() ? 0 : 1,
          *wait_for(host),
          awake ? 0 : host.record.grade(),
          rotate ? host.record.sleeps() : 0,
          room.vms > 0 ? -room.fullness(need) : 0};
}

}  // namespace actors
