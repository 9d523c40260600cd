#include "actors/reconciler/vms.h"

#include <algorithm>
#include <utility>

#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"

namespace actors {

void Vms::tell(const VmId& id, const VmEvent& event) {
  const auto found = pool_.vms.find(id);
  if (found == pool_.vms.end()) return;
  VmActor& vm = found->second.actor;
  if (vm.state() == VmState::gone) return;  // an admission may still answer it
  const HostId target = vm.target();
  changed(id, found->second, target, vm.on(context_.now, pool_.settings, event));
}

// An idle VM gets no samples while it asks. So it first sees its present load, which the tail
// shows.
void Vms::offer(const VmId& id, const Target& target) {
  Vm& vm = pool_.vms.at(id);
  if (saves_power(target.motive)) {
    measure(pool_.hosts.at(vm.actor.host()), id, vm);
    if (vm.actor.objection(context_.now, pool_.settings, target.motive)) return;
    context_.report(id, vm.actor.host(), vm.actor.why_it_asks(pool_.settings));
  }
  tell(id, target);
}

// A VM that libvirt lists, but the samples lack, never moves. People have to know why.
//
// No VM has a lower threshold than one with a single vCPU. So a VM that asks to be consolidated
// needs no news while its load is below that.
void Vms::measure_vms(const Host& host) {
  constexpr std::int64_t kMaxUnnamed = 10;  // an agent needs a second or two to see a new VM
  std::vector<VmId> busy = host.load.vms_from(return_threshold(pool_.settings, 1));
  std::erase_if(busy, [&](const VmId& id) {
    return host.use.listening.contains(id) || !std::ranges::binary_search(host.use.sorted, id) ||
           !pool_.vms.at(id).actor.request();
  });
  for (const VmId& id : std::vector(host.use.listening.begin(), host.use.listening.end())) {
    Vm& vm = pool_.vms.at(id);
    vm.unnamed = host.load.names(id) ? 0 : vm.unnamed + 1;
    if (vm.unnamed == kMaxUnnamed)
      context_.report(id, host.name(), {ReasonCode::not_in_samples, {}, host.name().text});
    measure(host, id, vm);
  }
  for (const VmId& id : busy)
    measure(host, id, pool_.vms.at(id));
}

// VMs cross their threshold all the time, and that changes the room on no host. So a request that
// begins or ends only updates the index.
void Vms::measure(const Host& host, const VmId& id, Vm& vm) {
  const HostId target = vm.actor.target();
  Measure load{host.load.average(id, pool_.settings), vm.vcpus};
  if (load.average >= return_threshold(pool_.settings, vm.vcpus))
    if (const LoadHistory* history = pool_.history.find(id))
      load.lowest = history->lowest(kSteadyAfter);
  const auto change = vm.actor.on(context_.now, pool_.settings, load);
  if (change)
    changed(id, vm, target, change);
  else if (vm.actor.listens() != vm.place.listens)
    pool_.index(id);
}

void Vms::count_waits(const Host& host, const ports::HostSample& sample) {
  for (const ports::VmSample& vm : sample.vms)
    if (CpuLack::is_notable(vm.use) && host.use.residents.contains(vm.vm))
      pool_.vms.at(vm.vm).lack.add(host.name(), sample.dt, vm.use);
}

// `target`: the VM's target before the event. A host's load is measured again after a VM has left.
void Vms::changed(const VmId& id, const Vm& known, const HostId& target,
                  const std::optional<VmChanged>& change) {
  const VmActor& vm = known.actor;
  const VmState from = known.place.state;
  const HostId host = known.place.host;
  if (pool_.index(id)) {
    for (const HostId& each : {host, target, vm.host(), vm.target()})
      context_.touch_use(each);
    if (vm.free_at() > context_.now) context_.queue.add_at(pool_.hosts.at(vm.host()), vm.free_at());
  }
  if (change) context_.report(id, vm.host(), change->reason).from = name_of(change->from);
  if (vm.state() != from || vm.target() != target) left_state(id, from, target);
  const bool gone = vm.state() == VmState::gone;
  if (Host* left = gone || vm.host() != host ? pool_.find(host) : nullptr) {
    restart_window(*left);
    if (!gone) {
      left->actor.add_probe_vm(id);
      left->readiness = {left->actor.boot()};
    }
    withdraw(host, id);
  }
  if (from == VmState::moving && !gone && vm.host() != host) renew_grace(id, vm);
  if (gone) return pool_.forget(id);
  if (change && change->asks_for_ticket())
    tell_admission(HostId{vm.target()},
                   Asked{id, pool_.need_of(id), vm.motive(), pool_.vms.at(id).binding()});
}

// A grace is about the place that a person has chosen.
void Vms::renew_grace(const VmId& id, const VmActor& vm) {
  pool_.inhibitors.erase({id, {}, kGraceName});
  if (vm.motive() == Motive::asked)
    pool_.inhibitors.give_grace({id}, "`nemuri migrate` has put it here", context_.now,
                                context_.now + pool_.settings.hold_manual);
}

// Tells the admission if the VM no longer comes. If a VM is about to leave an overloaded host, the
// host's load is measured again, so that one overload does not move two VMs.
void Vms::left_state(const VmId& id, VmState from, const HostId& target) {
  const VmActor& vm = pool_.vms.at(id).actor;
  const VmState to = vm.state();
  Host* host = pool_.find(vm.host());
  if (host && to == VmState::waiting && from != to && vm.motive() == Motive::overload)
    restart_window(*host);
  const bool asked = from == VmState::pending || from == VmState::waiting;
  const bool comes = (to == VmState::waiting || to == VmState::moving) && vm.target() == target;
  if (asked && !comes) withdraw(target, id);
}

void Vms::withdraw(const HostId& target, const VmId& vm) {
  const Host* host = pool_.find(target);
  if (host && host->admission.state_of(vm)) tell_admission(target, Withdrawn{vm});
}

void Vms::restart_window(Host& host) {
  host.load.restart();
  context_.touch(host);
}

void Vms::tell_admission(const HostId& id, const AdmissionEvent& event) {
  Host* host = pool_.find(id);
  if (!host) return;
  context_.touch(*host);
  tell_admission(*host, event);
}

void Vms::tell_admission(Host& host, const AdmissionEvent& event) {
  for (const RequestChanged& change :
       host.admission.on(context_.now, host.terms.admission, event)) {
    context_.touch(host);
    answer(change);
  }
}

// A VM needs no answer if it withdrew its request, is migrating, or has arrived.
void Vms::answer(const RequestChanged& change) {
  const bool waited = change.from != RequestState::settling && change.from != RequestState::moving;
  if (change.to == RequestState::granted) return tell(change.vm, Granted{change.reason});
  if (change.to == RequestState::queued) return tell(change.vm, Queued{change.reason});
  if (change.to == RequestState::closed && waited && change.reason.code != ReasonCode::withdrawn)
    tell(change.vm, Refused{change.reason});
}

void Vms::tick() {
  const std::set<VmId> flapping = pool_.flapping();
  for (const VmId& vm : flapping)
    tell(vm, reactor::Tick{});
}

void Vms::measure_hosts() {
  context_.queue.begin_planning();
  for (Host* host : context_.queue.hosts())
    tell_admission(*host, pool_.measure(*host));
}

}  // namespace actors
