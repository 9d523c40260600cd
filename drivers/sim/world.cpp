#include "drivers/sim/world.h"

#include <algorithm>
#include <utility>

#include "drivers/sim/cpu_share.h"
#include "reactor/invariant.h"

namespace drivers::sim {

using actors::ports::DomainEvent;
using actors::ports::DomainState;
using actors::ports::ShutoffReason;

namespace {

constexpr std::int64_t kAllPct = 100;
// libvirt.md §7. A scenario that reserves less has leaner hosts.
constexpr Kib kQemuMemory{64 << 10}, kOwnMemory{256 << 10};
constexpr Ucores kUcoresPerCore = 1'000'000;
constexpr std::uint64_t kOfLoads = 1;  // branch of the random generator for the loads
constexpr std::uint64_t kVersion4 = 0x4000, kVariant1 = std::uint64_t{1} << 63U;  // RFC 4122

std::int64_t draws(const Host& host) {
  const PowerModel& model = host.model.power;
  switch (host.power) {
    case HostPower::awake:
      return awake_power(model, host.used, host.model.capacity.count * kUcoresPerMcore);
    case HostPower::asleep: return power_asleep(host.model);
    case HostPower::going_down: return model.transition;
    case HostPower::coming_up:
      return model.transition * (host.model.s3 ? kAllPct : actors::ports::kBootPowerPct) / kAllPct;
    case HostPower::off: return 0;
  }
  INVARIANT(false);
}

Ucores asks(const Domain& domain) {
  if (domain.paused_on) return 0;
  const Ucores without_stalls = domain.wants * (kAllPct - domain.slow_pct) / kAllPct;
  return without_stalls * (kAllPct - domain.stall_pct) / kAllPct;
}

DomainEvent event_of(ShutoffReason how) {
  switch (how) {
    case ShutoffReason::shut_down: return DomainEvent::shut_down;
    case ShutoffReason::destroyed: return DomainEvent::destroyed;
    case ShutoffReason::crashed: return DomainEvent::crashed;
    case ShutoffReason::saved: return DomainEvent::saved;
    case ShutoffReason::migrated: return DomainEvent::stopped_migrated;
    case ShutoffReason::unknown: return DomainEvent::stopped;
  }
  INVARIANT(false);
}

}  // namespace

VmId vm_id(std::size_t place) {
  return {kVersion4, kVariant1 | (place + 1)};
}

std::int64_t Vm::bytes_to_copy() const {
  const Kib full = model.memory * model.resident_pct / 100;
  return std::max(full, memory.touched()).count * 1'024;
}

std::int64_t Vm::working_set() const {
  return std::min(model.memory.count * 1'024 / 100 * model.working_set_pct, bytes_to_copy());
}

std::int64_t Vm::changes_in(std::int64_t cpu_ns) const {
  constexpr std::int64_t kNsPerMs = 1'000'000;
  return std::min(model.dirty_bytes / 1'000 * (cpu_ns / kNsPerMs), working_set());
}

World::World(reactor::Scheduler& loop, const Scenario& scenario)
    : loop_(loop),
      loads_end_(scenario.loads_end),
      oom_killer_(scenario.oom_killer),
      qemu_memory_(std::min(kQemuMemory, scenario.settings.vm_overhead)),
      own_memory_(std::min(kOwnMemory, scenario.settings.memory_reserve / 2)) {
  for (const HostModel& model : scenario.hosts) {
    host_at_.emplace(model.plan.name, hosts_.size());
    hosts_.push_back({.model = model,
                      .power = model.asleep ? HostPower::asleep : HostPower::awake,
                      .since = loop.now(),
                      .domains = {},
                      .counted = loop.now()});
    share(hosts_.back());
  }
  const auto loads = reactor::Random{static_cast<std::uint64_t>(scenario.seed)}.branch(kOfLoads);
  vms_.reserve(scenario.vms.size());
  for (const VmModel& model : scenario.vms) {
    const std::size_t vm = vms_.size();
    const std::size_t host = host_at_.at(model.on);
    vms_.push_back({.model = model,
                    .id = model.id.value_or(vm_id(vm)),
                    .tape = LoadTape{loads.branch(vm)},
                    .on = {host},
                    .booted_with = hosts_[host].model.cpu_generation});
    hosts_[host].domains.push_back({.vm = vm, .domain_id = ++runs_});
    define(host, vm);
    if (vms_[vm].has_local_disks()) disk_on(host, vm) = {.has_real_name = true, .version = 0};
    has_local_disks_ |= vms_[vm].has_local_disks();
    follow_load(vm);
    follow_needs(vm, 0);
    if (hosts_[host].domains.size() == 1) stir(vm);  // the host may be too full
  }
  for (std::size_t host = 0; host < hosts_.size(); ++host)
    begin_in_swap(host);
}

std::optional<std::size_t> World::find(const HostId& host) const {
  const auto found = host_at_.find(host);
  return found == host_at_.end() ? std::nullopt : std::optional{found->second};
}

std::optional<std::size_t> World::find(const VmId& vm) const {
  const std::uint64_t place = (vm.low() ^ kVariant1) - 1;
  if (place < vms_.size() && vms_[place].id == vm) return place;
  const auto added = std::ranges::find(vms_, vm, &Vm::id);
  if (added == vms_.end()) return std::nullopt;
  return static_cast<std::size_t>(added - vms_.begin());
}

std::size_t World::add_vm(const VmId& id, const VmModel& model) {
  vms_.push_back({.model = model, .id = id, .tape = LoadTape{reactor::Random{0}}, .on = {}});
  return vms_.size() - 1;
}

void World::remodel(std::size_t vm, VmModel model) {
  const bool relabeled =
      vms_[vm].model.labels != model.labels || vms_[vm].model.pins_memory != model.pins_memory;
  if (vms_[vm].model.memory != model.memory) {
    vms_[vm].memory = GuestMemory{model};
    for (const std::size_t host : vms_[vm].on)
      find_domain(host, vm)->swap = {};
  }
  vms_[vm].model = std::move(model);
  stir(vm);
  if (!relabeled) return;
  for (const std::size_t host : vms_[vm].on)
    announce(host, vm, DomainEvent::changed);
}

const Domain* World::domain(std::size_t host, std::size_t vm) const {
  const auto& domains = hosts_[host].domains;
  const auto found = std::ranges::find(domains, vm, &Domain::vm);
  return found == domains.end() ? nullptr : &*found;
}

Domain* World::find_domain(std::size_t host, std::size_t vm) {
  auto& domains = hosts_[host].domains;
  const auto found = std::ranges::find(domains, vm, &Domain::vm);
  return found == domains.end() ? nullptr : &*found;
}

std::set<std::size_t> World::known_on(std::size_t host) const {
  std::set<std::size_t> out;
  for (const Domain& domain : hosts_[host].domains)
    out.insert(domain.vm);
  for (const auto& [vm, definition] : hosts_[host].defined)
    out.insert(vm);
  return out;
}

actors::ports::DomainStatus World::look(std::size_t host, std::size_t vm) const {
  using actors::ports::Job;
  const Domain* here = domain(host, vm);
  const auto defined = hosts_[host].defined.find(vm);
  const bool known = defined != hosts_[host].defined.end();
  if (!here && !known) return {.vm = vms_[vm].id, .state = DomainState::absent};
  const VmModel& model = vms_[vm].model;
  std::optional<HostId> paused_on;
  if (here && here->paused_on && here->state == DomainState::paused)
    paused_on = hosts_[*here->paused_on].model.plan.name;
  return {.vm = vms_[vm].id,
          .domain_id = here ? here->domain_id : 0,
          .state = here ? here->state : DomainState::shut_off,
          .shutoff = here ? ShutoffReason::unknown : defined->second.shutoff,
          .job = here && here->job    ? Job::migration
                 : here && here->busy ? Job::other
                                      : Job::none,
          .name = model.name,
          .vcpus = static_cast<std::int32_t>(model.vcpus),
          .max_memory = model.memory,
          .paused_on = paused_on,
          .io_error = here && here->io_error ? std::optional{true} : std::nullopt,
          .binding = here ? std::nullopt : model.binding};
}

const Host& World::counted(std::size_t host) {
  bring_up_to_date(hosts_[host]);
  return hosts_[host];
}

void World::bring_up_to_date(Host& host) {
  const std::int64_t ms = (loop_.now() - host.counted).count();
  if (ms == 0) return;
  host.counted = loop_.now();
  host.energy_uj += host.milliwatts * ms;
  if (host.power != HostPower::awake) return;
  host.cpu_ns += (host.model.overhead + host.moving) * ms;
  std::int64_t lacked_ns = 0;
  for (Domain& domain : host.domains) {
    host.cpu_ns += domain.rate * ms;
    lacked_ns += serve(domain, ms);
  }
  totals_.sla.awake += Duration{ms};
  totals_.sla.guests += Duration{ms} * std::ssize(host.domains);
  if (lacked_ns > 0) totals_.sla.lacking += Duration{ms};
}

// Returns the CPU time that the VM lacked because its host was full. 0 while the VM migrates.
std::int64_t World::serve(Domain& domain, std::int64_t ms) {
  domain.cpu_ns += domain.rate * ms;
  domain.wait_ns += domain.waits * ms;
  const std::int64_t lacked_ns = (domain.wants - domain.rate) * ms;
  totals_.lost_ns += lacked_ns;
  if (domain.paused_on) totals_.sla.guests_short += Duration{ms};
  totals_.sla.asked_ns += domain.wants * ms;
  if (domain.job) totals_.sla.lacked_migrating_ns += lacked_ns;
  return domain.job ? 0 : lacked_ns;
}

// The host's own work gets its CPU first, because the VMs depend on it.
void World::share(Host& host) {
  const Ucores own = host.model.overhead + host.moving;
  const Ucores max = host.model.cores * kUcoresPerCore;
  host.used = own;
  for (Domain& domain : host.domains) {
    domain.wants = executes(domain.state) || domain.paused_on ? vms_[domain.vm].wants : 0;
    host.used += domain.rate = asks(domain);
  }
  if (host.used > max) host.used = own + squeeze(host, max - own);
  for (Domain& domain : host.domains)
    domain.waits = waits(domain);
  host.milliwatts = draws(host);
}

// Returns how much the vCPUs wait for a core. If a VM gets too little CPU, all its vCPUs count as
// always ready to run, because Linux cannot say how much more the VM wants.
Ucores World::waits(const Domain& domain) const {
  if (domain.rate >= asks(domain)) return 0;
  const Ucores all = vms_[domain.vm].model.vcpus * kUcoresPerCore;
  return std::max(all * (kAllPct - domain.slow_pct) / kAllPct - domain.rate, Ucores{0});
}

Ucores World::squeeze(Host& host, Ucores max) {
  std::vector<Ucores> demands;
  demands.reserve(host.domains.size());
  for (const Domain& domain : host.domains)
    demands.push_back(domain.rate);
  const std::vector<Ucores> grants = max_min(max, demands);
  Ucores sum = 0;
  for (std::size_t i = 0; i < grants.size(); ++i)
    sum += host.domains[i].rate = grants[i];
  return sum;
}

void World::follow_load(std::size_t vm) {
  while (const auto step = vms_[vm].tape.next(vms_[vm].model.load)) {
    if (step->at >= loads_end_) return;
    const Duration delay = step->at - loop_.now().time_since_epoch();
    if (delay > Duration{0})
      return loop_.after(delay, [this, vm, cpu = step->cpu] {
        want(vm, cpu);
        follow_load(vm);
      });
    want(vm, step->cpu);
  }
}

void World::want(std::size_t vm, Ucores cpu) {
  for (const std::size_t host : vms_[vm].on)
    bring_up_to_date(hosts_[host]);
  totals_.wanted += cpu - std::exchange(vms_[vm].wants, cpu);
  for (const std::size_t host : vms_[vm].on)
    share(hosts_[host]);
}

void World::appear(std::size_t host, std::size_t vm, DomainState state) {
  INVARIANT(!domain(host, vm) && hosts_[host].power == HostPower::awake);
  bring_up_to_date(hosts_[host]);
  hosts_[host].domains.push_back(
      {.vm = vm, .domain_id = ++runs_, .state = state, .job = true, .since = loop_.now()});
  vms_[vm].on.push_back(host);
  stir(vm);
  share(hosts_[host]);
}

void World::begin(std::size_t host, std::size_t vm) {
  vms_[vm].lost = false;
  vms_[vm].booted_with = hosts_[host].model.cpu_generation;
  vms_[vm].memory.boot(vms_[vm].model);
  if (hosts_[host].defined.contains(vm)) hosts_[host].defined.at(vm).outdated = false;
  write_to_disks(host, vm);
  appear(host, vm, DomainState::running);
  set_state(host, vm, DomainState::running, false);
  announce(host, vm, actors::ports::DomainEvent::started);
}

bool World::has_disks_for(std::size_t host, std::size_t vm) const {
  if (!vms_[vm].has_local_disks()) return true;
  const auto disk = hosts_[host].disks.find(vm);
  return disk != hosts_[host].disks.end() && disk->second.has_real_name &&
         !forbids_start(disk->second.record.state);
}

void World::write_to_disks(std::size_t host, std::size_t vm) {
  if (!vms_[vm].has_local_disks()) return;
  LocalDisk& disk = disk_on(host, vm);
  if (!disk.has_real_name || disk.version != vms_[vm].disk_version) lost_writes_.push_back(vm);
  disk.version = ++vms_[vm].disk_version;
}

std::int64_t World::cpu_needed(std::size_t host, std::size_t vm) const {
  switch (vms_[vm].model.cpu) {
    case CpuMode::host_passthrough: return hosts_[host].model.cpu_generation;
    case CpuMode::host_model: return vms_[vm].booted_with;
    case CpuMode::common: break;
  }
  return 0;
}

void World::set_state(std::size_t host, std::size_t vm, DomainState state, bool job) {
  bring_up_to_date(hosts_[host]);
  Domain* here = find_domain(host, vm);
  INVARIANT(here);
  if (executes(state) && !executes(here->state)) write_to_disks(host, vm);
  here->state = state;
  here->job = job;
  here->io_error &= state == DomainState::paused;
  if (executes(state)) here->paused_on.reset();
  stir(vm);
  share(hosts_[host]);
  if (job || !runs_here(state)) return;
  for (const std::size_t other : vms_[vm].defined_on)
    if (other != host) hosts_[other].defined.at(vm).outdated = true;
}

void World::define(std::size_t host, std::size_t vm) {
  hosts_[host].defined[vm] = {};
  vms_[vm].defined_on.insert(host);
}

void World::undefine(std::size_t host, std::size_t vm) {
  hosts_[host].defined.erase(vm);
  vms_[vm].defined_on.erase(host);
}

void World::slow_down(std::size_t host, std::size_t vm, std::int64_t pct) {
  bring_up_to_date(hosts_[host]);
  Domain* here = find_domain(host, vm);
  INVARIANT(here);
  here->slow_pct = pct;
  share(hosts_[host]);
}

void World::spend_on_moving(std::size_t host, Ucores cpu) {
  bring_up_to_date(hosts_[host]);
  hosts_[host].moving = cpu;
  share(hosts_[host]);
}

void World::vanish(std::size_t host, std::size_t vm) {
  bring_up_to_date(hosts_[host]);
  if (const Domain* here = domain(host, vm)) leaves(host, *here);
  std::erase_if(hosts_[host].domains, [&](const Domain& each) { return each.vm == vm; });
  share(hosts_[host]);
}

void World::end(std::size_t host, std::size_t vm, ShutoffReason how) {
  vanish(host, vm);
  const auto defined = hosts_[host].defined.find(vm);
  if (defined != hosts_[host].defined.end()) defined->second.shutoff = how;
  announce(host, vm, event_of(how));
}

void World::wish(std::size_t vm, Wish wish) {
  vms_[vm].wish = wish;
  vms_[vm].end_forgotten = false;
}

void World::set_busy(std::size_t host, std::size_t vm, bool busy) {
  if (Domain* here = find_domain(host, vm)) here->busy = busy;
}

void World::set_backed_up(std::size_t host, std::size_t vm, bool backed_up) {
  if (Domain* here = find_domain(host, vm)) here->backed_up = backed_up;
}

void World::leaves(std::size_t host, const Domain& domain) {
  Vm& vm = vms_[domain.vm];
  std::erase(vm.on, host);
  vm.left = {host, domain.cpu_ns};
}

void World::announce(std::size_t host, std::size_t vm, actors::ports::DomainEvent domain_event) {
  for (WorldListener* listener : listeners_)
    listener->happened(host, vm, domain_event);
}

void World::suspend(std::size_t host, bool hangs) {
  if (hosts_[host].power != HostPower::awake) return;
  set_power(host, HostPower::going_down);
  if (!hosts_[host].model.s3) forget_ends(host);
  if (!hangs) finish_shutdown(host);
}

void World::reboot(std::size_t host) {
  if (hosts_[host].power != HostPower::awake) return;
  set_power(host, HostPower::going_down);
  forget_ends(host);
  const HostModel& model = hosts_[host].model;
  set_power_after(model.suspend_takes + model.resume_takes, host, HostPower::awake);
}

void World::finish_shutdown(std::size_t host) {
  if (hosts_[host].power == HostPower::going_down)
    set_power_after(hosts_[host].model.suspend_takes, host, HostPower::asleep);
}

void World::resume(std::size_t host) {
  if (hosts_[host].power != HostPower::asleep) return;
  set_power(host, HostPower::coming_up);
  set_power_after(hosts_[host].model.resume_takes, host, HostPower::awake);
}

// After a boot, libvirt does not know how each of its domains ended.
void World::forget_ends(std::size_t host) {
  for (auto& [vm, definition] : hosts_[host].defined) {
    definition.shutoff = actors::ports::ShutoffReason::unknown;
    if (vms_[vm].wish == Wish::off && vms_[vm].left.host == host) vms_[vm].end_forgotten = true;
  }
}

void World::crash(std::size_t host) {
  if (hosts_[host].power == HostPower::off) return;
  set_power(host, HostPower::off);
  forget_ends(host);
  for (const Domain& domain : hosts_[host].domains) {
    leaves(host, domain);
    const bool last = vms_[domain.vm].on.empty();
    const bool is_unaccepted =
        vms_[domain.vm].has_local_disks() &&
        disk_on(host, domain.vm).record.state == actors::ports::DiskState::incoming;
    if (is_unaccepted) disk_on(host, domain.vm).version = LocalDisk::kBroken;  // not synced yet
    const bool is_complete = executes(domain.state) || domain.state == DomainState::paused;
    if (last || (is_complete && !is_unaccepted)) lose(domain.vm);
  }
  hosts_[host].domains.clear();
  share(hosts_[host]);
}

void World::boot(std::size_t host) {
  if (hosts_[host].power == HostPower::off) set_power(host, HostPower::awake);
}

void World::set_power_after(Duration delay, std::size_t host, HostPower power) {
  loop_.after(delay, [this, host, power, changes = hosts_[host].changes] {
    if (hosts_[host].changes == changes) set_power(host, power);
  });
}

void World::set_power(std::size_t host, HostPower power) {
  bring_up_to_date(hosts_[host]);
  hosts_[host].power = power;
  ++hosts_[host].changes;
  hosts_[host].since = loop_.now();
  share(hosts_[host]);
  for (WorldListener* listener : listeners_)
    listener->power_changed(host);
}

}  // namespace drivers::sim
