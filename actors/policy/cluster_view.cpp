#include "actors/policy/cluster_view.h"

#include <algorithm>

#include "actors/policy/tuning.h"
#include "actors/pool/departure.h"
#include "actors/pool/local_disks.h"
#include "actors/pool/memory.h"

namespace actors {

namespace {

constexpr std::int64_t kFull = 1'000;

std::int64_t share(std::int64_t used, std::int64_t max) {
  return max > 0 ? std::min(used, INT64_MAX / kFull) * kFull / max : kFull;
}

// The defaults fit servers, and may be above the idle power of a small machine.
HostWatts watts_of(const Host& host) {
  const ports::Watts& watts = host.watts();
  const std::int64_t asleep = host.actor.profile().powers_off() ? watts.off : watts.asleep;
  return {{watts.idle}, {watts.full}, {std::min(asleep, watts.idle / 2)}};
}

// Corrects the CPU that hosts use for themselves. A host that sleeps will need as much as it did,
// or as the awake hosts do. A host with migrations will need less than now, when these have ended.
void guess_own_use(std::span<HostView> hosts) {
  std::optional<Mcores> min;
  for (const HostView& view : hosts)
    if (view.awake) min = std::min(view.host->load.own(), min.value_or(view.capacity));
  if (!min) return;
  for (HostView& view : hosts) {
    const HostLoad& load = view.host->load;
    if (!view.awake) {
      view.cpu.now = view.cpu.usual = load.sampled_at() ? std::min(load.own(), *min) : *min;
    } else if (view.host->use.moves > 0) {
      const Mcores for_migrations = std::min(load.own() - *min, tuning::kMigrationCpu);
      view.cpu.now -= for_migrations;
      view.cpu.usual -= for_migrations;
    }
  }
}

bool stays_for_long(reactor::Instant now, const Migration* migration) {
  return migration && (migration->precopy() || migration->phase() == Phase::copying_disks) &&
         migration->time_left(now) > tuning::kPeakHorizon;
}

bool is_slow(const Pool& pool, const VmId& vm) {
  if (!copies_disks(pool, vm)) return false;
  return pool.vms.at(vm).attachments.local_disks.value_or({}).size > tuning::kSlowDisks;
}

std::int64_t slow_vms_on(const Pool& pool, const Host& host) {
  if (!moves_local_disks(pool.settings)) return 0;
  return std::ranges::count_if(host.use.sorted, [&](const VmId& vm) { return is_slow(pool, vm); });
}

}  // namespace

MemoryLedger HostView::ledger() const {
  MemoryLedger out{max.memory, host->terms.admission.layout};
  out.book(memory, bindings);
  return out;
}

bool HostView::fits(const Load& need, const Bindings& its_bindings) const {
  return (vms == 0 || cpu.now + need.cpu <= max.cpu) && ledger().fits(need.memory, its_bindings);
}

std::int64_t HostView::fullness(const Load& need) const {
  return std::max(share((cpu.now + need.cpu).count, max.cpu.count),
                  share((memory + need.memory).count, max.memory.count));
}

HostView ClusterView::read(const Host& host) const {
  const HostActor& actor = host.actor;
  const bool awake = actor.state() == HostState::awake;
  const Kib full = pool_.full_memory_of(host);
  const Kib cold = counting_ == Counting::present ? host.use.away : host.use.reclaimable;
  return {.host = &host,
          .cpu = awake ? host.load.demand() : CpuDemand{},
          .memory = full - gain_by_swap(host, cold),
          .bindings = pool_.bindings_on(host),
          .unclaimed = memory_for_vms(pool_, host) - full,
          .cold = cold,
          .max = host.terms.admission.max,
          .capacity = pool_.capacity(host),
          .watts = watts_of(host),
          .vms = std::ssize(host.use.residents) + std::ssize(host.starts),
          .slow_vms = slow_vms_on(pool_, host),
          .free_tickets = host.terms.admission.tickets,
          .rank = ready_rank(host),
          .usable = actor.info() && takes_vms(host),
          .awake = awake,
          .may_sleep = host.sleeps_if_empty(),
          .refused_sleep = actor.power().refused_sleep()};
}

std::span<HostView> ClusterView::hosts() {
  if (!hosts_.empty()) return hosts_;
  hosts_.reserve(pool_.in_order().size());
  for (const Host* host : pool_.in_order())
    hosts_.push_back(read(*host));
  guess_own_use(hosts_);
  for (const VmState state :
       {VmState::pending, VmState::waiting, VmState::moving, VmState::stranded})
    for (const VmId& id : pool_.in_state(state))
      send_ahead(id, pool_.vms.at(id).actor.target());
  for (const DeferredMove& deferred : pool_.deferred)
    if (pool_.vms.contains(deferred.move.vm)) send_ahead(deferred.move.vm, deferred.move.to);
  return hosts_;
}

// The samples of a migrating VM come from both hosts. Those of the target may already be higher. A
// VM whose copy is far from its end needs the CPU of both.
void ClusterView::send_ahead(const VmId& id, const HostId& target) {
  const auto found = pool_.hosts.find(target);
  HostView* to = found == pool_.hosts.end() ? nullptr : find(found->second);
  if (!to) return;
  VmView& view = vm(id);
  if (view.host) count(view, *view.host, -1);
  if (view.host && stays_for_long(now_, pool_.migration_of(id))) view.host->cpu.add(view.cpu);
  if (to->awake) {
    const CpuDemand there = to->host->load.demand(id);
    to->cpu.add(there, -1);
    view.cpu.now = std::max(view.cpu.now, there.now);
  }
  view.from = view.host = nullptr;
  put(view, to);
  view.from = to;
  view.movable = false;
  --to->free_tickets;
}

HostView* ClusterView::find(const Host& host) {
  return host.position ? &hosts()[*host.position] : nullptr;
}

VmView& ClusterView::vm(const VmId& id) {
  hosts();
  const auto [entry, is_new] = vms_.try_emplace(id);
  if (!is_new) return entry->second;
  const Vm& known = pool_.vms.at(id);
  const auto home = pool_.hosts.find(known.actor.host());
  const Host* host = home == pool_.hosts.end() ? nullptr : &home->second;
  const bool awake = host && host->actor.state() == HostState::awake;
  HostView* view = host ? find(*host) : nullptr;
  const bool asks = !why_stays({now_, pool_, id, Motive::drain});
  return entry->second = {.id = id,
                          .vm = &known,
                          .history = pool_.history.find(id),
                          .cpu = awake ? host->load.demand(id) : CpuDemand{},
                          .memory = pool_.memory_of(id),
                          .bindings = bindings_of(known.binding()),
                          .movable = asks || !why_stays({now_, pool_, id, Motive::overload}),
                          .asks = asks,
                          .from = view,
                          .host = view};
}

VmViews ClusterView::vms_on(const HostView& host) {
  VmViews out;
  for (const VmId& id : host.host->use.sorted)
    if (VmView& view = vm(id); view.host == &host) out.push_back(&view);
  const auto coming = planned_.coming.find(host.host->name());
  if (coming == planned_.coming.end()) return out;
  for (const VmId& id : coming->second)
    if (!host.host->use.residents.contains(id)) out.push_back(&vm(id));
  std::ranges::sort(out, {}, &VmView::id);
  return out;
}

VmViews ClusterView::group_of(VmView& vm) {
  if (pool_.rules.all().empty()) return {&vm};
  VmViews out;
  for (const VmId& id : with_partners(pool_, vm.id, planned_))
    out.push_back(&this->vm(id));
  return out;
}

const Transfer& ClusterView::transfer(const VmView& vm) {
  const auto [entry, is_new] = transfers_.try_emplace(&vm);
  if (is_new) entry->second = transfer_of(pool_, vm.id);
  return entry->second;
}

const Series& ClusterView::series(const VmView& vm) {
  const auto [entry, is_new] = vm_series_.try_emplace(&vm);
  if (is_new && vm.history) vm.history->add_to(entry->second, pool_.history.slot);
  return entry->second;
}

const Series& ClusterView::series(const HostView& host) {
  const auto [entry, is_new] = host_series_.try_emplace(&host);
  if (!is_new) return entry->second;
  const auto add = [this, &sum = entry->second](const VmId& id) {
    if (const LoadHistory* history = pool_.history.find(id))
      history->add_to(sum, pool_.history.slot);
  };
  for (const VmId& id : host.host->use.sorted)
    if (const auto view = vms_.find(id); view == vms_.end() || view->second.host == &host) add(id);
  if (const auto coming = planned_.coming.find(host.host->name()); coming != planned_.coming.end())
    for (const VmId& id : coming->second)
      if (!host.host->use.residents.contains(id)) add(id);
  return entry->second;
}

std::optional<Reason> ClusterView::why_not(const VmView& vm, const HostView& to,
                                           Partners partners) const {
  return actors::why_not({pool_, *to.host, vm.id, partners, Asker::planner, &planned_});
}

Kib ClusterView::cold_of(const VmView& vm, const HostView& host) const {
  if (counting_ == Counting::reservations) return vm.vm->reclaimable;
  const Kib away = vm.vm->away;
  return away > Kib{} && vm.vm->actor.host() == host.host->name() ? away : Kib{};
}

void ClusterView::count(const VmView& vm, HostView& host, std::int64_t times) {
  host.cpu.add(vm.cpu, times);
  const Kib gain_before = gain_by_swap(*host.host, host.cold);
  host.cold += cold_of(vm, host) * times;
  host.memory += vm.memory * times + gain_before - gain_by_swap(*host.host, host.cold);
  for (const ports::Binding* binding : vm.bindings) {
    std::erase(host.bindings, binding);
    if (times > 0) host.bindings.push_back(binding);
  }
  host.unclaimed -= vm.memory * times;
  host.vms += times;
  if (is_slow(pool_, vm.id)) host.slow_vms += times;
  if (vm.from && vm.from != &host) host.free_tickets -= times;
  const auto sum = host_series_.find(&host);
  if (sum == host_series_.end()) return;
  const Series& own = series(vm);
  for (std::size_t slot = 0; slot < own.size(); ++slot)
    sum->second[slot] += own[slot] * static_cast<std::int32_t>(times);
}

void ClusterView::put(VmView& vm, HostView* to) {
  if (vm.host) {
    count(vm, *vm.host, -1);
    planned_.coming[vm.host->host->name()].erase(vm.id);
  }
  vm.host = to;
  planned_.targets.erase(vm.id);
  if (!to) return;
  count(vm, *to, 1);
  if (to->host->name() == vm.vm->actor.host()) return;
  planned_.targets[vm.id] = to->host->name();
  planned_.coming[to->host->name()].insert(vm.id);
}

void ClusterView::move(VmView& vm, HostView& to, Motive motive, Reason why) {
  steps_.push_back({&vm, vm.host, {vm.id, to.host->name(), motive, std::move(why)}});
  put(vm, &to);
}

void ClusterView::undo(std::size_t kept) {
  for (; steps_.size() > kept; steps_.pop_back())
    put(*steps_.back().vm, steps_.back().from);
}

// A VM has the reason of its first step, and the place of its last.
std::vector<Move> ClusterView::moves() const {
  std::map<const VmView*, std::pair<const Step*, const Step*>> ends;
  for (const Step& step : steps_)
    ends.try_emplace(step.vm, &step, &step).first->second.second = &step;
  std::vector<Move> out;
  for (const Step& step : steps_)
    if (const auto& [first, last] = ends.at(step.vm);
        last == &step && step.vm->host != step.vm->from)
      out.push_back({step.move.vm, step.move.to, first->move.motive, first->move.why});
  return out;
}

// `vm` is null for a VM that does not exist yet. To wait for a ticket is cheaper than a wake. A
// host that refuses to sleep is always awake, and would collect VMs.
HostView* ClusterView::best(const CpuDemand& cpu, Kib memory, const Bindings& bindings,
                            const VmView* vm, const auto& may_go_to) {
  const Load need{cpu.now, memory};
  HostView* best = nullptr;
  std::tuple<bool, bool, bool, bool, bool, bool, ReadyRank, bool, bool, Milliwatts, std::int64_t,
             std::int64_t>
      lowest;
  for (HostView& host : hosts()) {
    if (!host.usable || !host.fits(need, bindings)) continue;
    const bool used = host.is_in_use();
    const bool rotate = pool_.settings.power.rotate && !host.awake;
    const decltype(lowest) rank{vm && vm->vm->actor.failed_to_reach(host.host->name()),
                                host.vms > 0 && host.cpu.usual + cpu.usual > host.max.cpu,
                                pool_.reboot.will_empty(host.host->name()),
                                !used,
                                host.refused_sleep,
                                !vm || !has_old_copy(*host.host, vm->id),
                                host.rank,
                                memory > host.unclaimed,
                                !host.has_ticket(),
                                used ? Milliwatts{} : host.watts.idle,
                                rotate ? host.host->actor.record().sleeps() : 0,
                                host.vms > 0 ? -host.fullness(need) : 0};
    if ((best && lowest <= rank) || !may_go_to(host)) continue;
    best = &host;
    lowest = rank;
  }
  return best;
}

HostView* ClusterView::place(VmView& vm, Partners partners) {
  const VmViews group = group_of(vm);
  CpuDemand cpu;
  Kib memory;
  Bindings bindings;
  for (const VmView* each : group) {
    std::ranges::copy(each->bindings, std::back_inserter(bindings));
    cpu.add(each->cpu);
    memory += each->memory;
  }
  return best(cpu, memory, bindings, &vm, [&](const HostView& host) {
    const auto& max = host.host->terms.admission.vms;
    if (group.size() > 1 && cpu.now > host.max.cpu) return false;  // even if the host is empty
    const auto may_go = [&](const VmView* each) { return !why_not(*each, host, partners); };
    if (max && host.vms >= *max) return false;
    return partners == Partners::follow ? std::ranges::all_of(group, may_go) : may_go(&vm);
  });
}

// Nobody knows yet how much CPU the VM needs. It gets a free core if a host has one.
HostView* ClusterView::place(const ports::VmRequirements& vm,
                             const std::function<bool(const HostView&)>& suits) {
  const auto may_go_to = [&](const HostView& host) {
    const auto& max = host.host->terms.admission.vms;
    return (!max || host.vms < *max) && (!suits || suits(host)) &&
           !actors::why_not({pool_, *host.host, vm.vm, {}, Asker::planner, nullptr, &vm});
  };
  CpuDemand core;
  core.now = core.usual = {1'000};
  const Kib memory = ordinary_part(vm.memory, vm.binding);
  const Bindings bindings = bindings_of(vm.binding);
  HostView* with_core = best(core, memory, bindings, nullptr, may_go_to);
  return with_core ? with_core : best({}, memory, bindings, nullptr, may_go_to);
}

void ClusterView::reserve(const ports::VmRequirements& vm, HostView& host) {
  host.memory += ordinary_part(vm.memory, vm.binding);
  if (vm.binding) host.bindings.push_back(&reserved_.emplace_back(*vm.binding));
  ++host.vms;
}

Mcores ClusterView::free_cpu() {
  Mcores sum;
  for (const HostView& host : hosts())
    if (host.usable && host.vms > 0)
      sum.count += std::max<std::int64_t>(host.max.cpu.count - host.cpu.now.count, 0);
  return sum;
}

}  // namespace actors
