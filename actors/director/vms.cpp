#include "actors/director/vms.h"

#include <utility>

#include "actors/pool/doubt.h"

namespace actors {

namespace {

/// Estimates the host's load as the sum of its VMs' averages. Used while its own average is
/// unknown: a VM has just left, or the host has just woken. None: a VM was not measured for long
/// enough.
std::optional<Mcores> load_by_vms(const Pool& pool, const Host& host) {
  Mcores sum;
  for (const VmId& vm : host.use.residents) {
    const auto average = host.load.average(vm, pool.settings);
    if (!average && host.desk.state_of(vm) != RequestState::settling) return std::nullopt;
    sum = sum + average.value_or(Mcores{});
  }
  return sum;
}

Newcomer newcomer(const Pool& pool, const Host& host, const VmId& vm) {
  const bool measured = host.load.average(vm, pool.settings).has_value();
  if (!host.load.average(pool.settings)) return {vm, {}, measured};
  const HostLoad::Share share = host.load.share(vm, pool.settings);
  return {vm, share.cpu, share.full};
}

// Collects what the desk must know about its host. A host that is not awake has no CPU load.
Measured measure(const Pool& pool, const Host& host) {
  const HostState state = host.actor.state();
  Measured out{.vms = std::ssize(host.use.residents) + std::ssize(host.passing),
               .awake = state == HostState::awake,
               .usable = host.order && state != HostState::silent && state != HostState::faulty,
               .refuses = why_in_doubt(pool, host.plan.name)};
  auto load = out.awake ? host.load.average(pool.settings) : std::optional{Mcores{}};
  if (!load) load = load_by_vms(pool, host);
  if (load && host.hello) out.used = Load{*load, pool.memory_of(host)};
  for (const VmId& vm : host.desk.newcomers())
    out.newcomers.push_back(newcomer(pool, host, vm));
  return out;
}

}  // namespace

void Vms::tell(const VmId& id, const VmEvent& event) {
  const auto found = pool_.vms.find(id);
  if (found == pool_.vms.end()) return;
  VmActor& vm = found->second.actor;
  if (vm.state() == VmState::gone) return;  // a desk may still answer it
  const VmState from = vm.state();
  const HostId host = vm.host(), target = vm.target();
  const Place place = found->second.place;
  const auto change = vm.on(stage_.now, pool_.settings, event);
  if (pool_.index(id)) moved(place, vm);
  if (change) put_on_record(id, vm, *change);
  if (vm.state() != from || vm.target() != target) left_state(id, from, target);
  const bool gone = vm.state() == VmState::gone;
  if (vm.host() != host || gone) changed_place(id, host);
  const bool arrived = vm.host() != host && vm.state() != VmState::moving;
  if (arrived) note_unseen_end(id, host);
  // Marks other definitions as old when a migration begins, too. Then a search for a lost VM knows
  // that an unmarked definition is new.
  const bool begins = std::holds_alternative<MigrationBegan>(event);
  if (arrived || begins || (gone && !found->second.migrated_away)) note_run(id);
  if (!gone) return;
  if (pool_.find(vm.host())) stage_.keep_record(vm.host());
  pool_.forget(id);
}

// The VM runs here now, so its definitions and saved memory on other hosts are outdated.
void Vms::note_run(const VmId& id) {
  const HostId& here = pool_.vms.at(id).actor.host();
  for (auto& [name, host] : pool_.hosts)
    if (name != here && host.record.ran_elsewhere(id)) stage_.keep_record(name);
}

void Vms::note_unseen_end(const VmId& id, const HostId& on) {
  Host* host = pool_.find(on);
  if (!host || host->linked) return;
  host->record.left_unseen(id);
  stage_.keep_record(on);
}

void Vms::put_on_record(const VmId& id, const VmActor& vm, const VmChanged& change) {
  stage_.say({ActorKind::vm,
              id.text(),
              pool_.name_of_vm(id),
              std::string{name_of(change.from)},
              std::string{name_of(change.to)},
              change.reason,
              {},
              vm.host().text});
}

// Puts the VM's old and new hosts on the agenda. Its current host comes on the agenda again when
// the VM is free to move.
void Vms::moved(const Place& from, const VmActor& vm) {
  for (const HostId& host : {from.host, from.target, vm.host(), vm.target()})
    stage_.touch_use(host);
  if (vm.free_at() > stage_.now) look_when_free(vm);
}

void Vms::look_when_free(const VmActor& vm) {
  if (Host* host = pool_.find(vm.host())) stage_.agenda.touch_at(vm.free_at(), *host);
}

// Tells the desk if the VM no longer comes. If a VM is about to leave an overloaded host, the
// host's load is measured again, so that one overload does not move two VMs.
void Vms::left_state(const VmId& id, VmState from, const HostId& desk) {
  const VmActor& vm = pool_.vms.at(id).actor;
  const VmState to = vm.state();
  Host* host = pool_.find(vm.host());
  if (host && to == VmState::waiting && from != to && vm.motive() == Motive::overload)
    restart_window(*host);
  const bool asked = from == VmState::asking || from == VmState::waiting;
  const bool comes = (to == VmState::waiting || to == VmState::moving) && vm.target() == desk;
  if (asked && !comes) withdraw(desk, id);
}

void Vms::withdraw(const HostId& desk, const VmId& vm) {
  const Host* host = pool_.find(desk);
  if (host && host->desk.state_of(vm)) tell_desk(desk, Withdrawn{vm});
}

// Measures the host's load again after a VM has left it. The VM's reservation there ends, too.
void Vms::changed_place(const VmId& vm, const HostId& from) {
  Host* left = pool_.find(from);
  if (!left) return;
  restart_window(*left);
  withdraw(from, vm);
}

void Vms::restart_window(Host& host) {
  host.load.restart();
  stage_.touch(host);
}

void Vms::tell_desk(const HostId& id, const DeskEvent& event) {
  Host* host = pool_.find(id);
  if (!host) return;
  stage_.touch(*host);
  tell_desk(*host, event);
}

void Vms::tell_desk(Host& host, const DeskEvent& event) {
  for (const RequestChanged& change : host.desk.on(stage_.now, host.terms.desk, event)) {
    stage_.touch(host);
    answer(host.plan.name, change);
  }
}

// A VM needs no answer if it withdrew its request, is migrating, or has arrived.
void Vms::answer(const HostId& desk, const RequestChanged& change) {
  const bool waited = change.from != RequestState::settling && change.from != RequestState::moving;
  if (change.to == RequestState::granted)
    return tell(change.vm, Granted{desk, change.motive, change.reason});
  if (change.to == RequestState::queued)
    return tell(change.vm, Queued{desk, change.motive, change.reason});
  if (change.to == RequestState::closed && waited && change.reason.code != ReasonCode::withdrawn)
    tell(change.vm, Refused{change.reason});
}

void Vms::tick() {
  const std::set<VmId> flapping = pool_.flapping();
  for (const VmId& vm : flapping)
    tell(vm, reactor::Tick{});
}

// A desk's answer can put another host on the agenda. This loop then visits that host too, if its
// name sorts later.
void Vms::measure_desks() {
  stage_.agenda.begin_looks();
  for (Host* host : stage_.agenda.hosts())
    tell_desk(*host, measure(pool_, *host));
}

}  // namespace actors
