#include "actors/reconciler/vm_commands.h"

#include <algorithm>
#include <utility>

#include "actors/base/text.h"
#include "actors/migration/resources.h"
#include "actors/pool/local_disks.h"
#include "actors/pool/memory.h"
#include "actors/pool/start_checks.h"
#include "actors/pool/start_room.h"

namespace actors {

using ports::DomainAct;

namespace {

bool is_starting(const Host& host) {
  return std::ranges::any_of(host.starts, [](const auto& vm) { return vm.second.is_committed(); });
}

bool any_leaves(const Pool& pool, const Host& host) {
  return std::ranges::any_of(host.use.residents, [&](const VmId& vm) {
    return !pool.vms.at(vm).place.target.text.empty();
  });
}

// The memory that the host's VMs may still take, because they have only just started.
Kib memory_of_booting(const Pool& pool, const Host& host) {
  Kib out;
  for (const VmId& id : host.use.residents)
    if (pool.vms.at(id).actor.state() == VmState::unknown)
      out += std::max(pool.vms.at(id).ordinary_memory() - host.load.memory(id), Kib{});
  return out;
}

// VMs that ran together before a power cut may have more memory than the host. If nemuri could not
// make room for them, the free memory decides.
bool may_overbook(const Pool& pool, const Host& host, const Start& start) {
  if (start.kind() != StartKind::autostart || !host.autostart.lacks_room || !host.actor.info())
    return false;
  const Kib taken =
      host.load.memory() + memory_of_booting(pool, host) + host.admission.promised().memory;
  return taken + start.memory() <= host.actor.info()->memory;
}

void add_room(const Pool& pool, const Host& host, const Start& start, StartFacts& out) {
  MemoryLedger ledger = pool.ledger_of(host);
  host.admission.book_tickets(ledger);
  const StartRoom room{std::move(ledger), start};
  auto full_budget = room.why_not_bound();
  const bool fits = room.fits() || (!full_budget && may_overbook(pool, host, start));
  out.has_room = fits;
  out.room_comes = fits || any_leaves(pool, host);
  MemoryLedger without_vms = host.terms.admission.empty_ledger();
  without_vms.book(pool.beyond_reserve(host));
  out.fits_alone = room.fits_in(without_vms);
  if (!full_budget) return;
  full_budget->about = host.name().text;
  out.full_budget = to_text(*full_budget);
}

StartFacts::Host readiness(const Host& host) {
  using enum StartFacts::Host;
  const HostState state = host.actor.state();
  if (host.actor.in_maintenance()) return is_starting(host) ? busy : in_maintenance;
  if (state == HostState::asleep || state == HostState::waking || state == HostState::suspending)
    return wakes;
  if (is_starting(host)) return busy;
  return state == HostState::awake && host.actor.connected() ? ready : silent;
}

StartFacts start_facts(const Pool& pool, const Host& host, const VmId& vm) {
  const Start& start = host.starts.at(vm);
  StartFacts out{.host = readiness(host),
                 .runs = host.use.residents.contains(vm),
                 .may_run = host.watched().contains(vm),
                 .may_leave = start.kind() != StartKind::autostart && host.actor.connected() &&
                              pool.inventory.at(vm).on(host.name()).is_shut_off() &&
                              !pool.is_in_repair(vm) && moves_definitions(pool),
                 .pool_repairs = pool.repair.has_value(),
                 .is_in_repair = pool.is_in_repair(vm),
                 .awaits_disks = awaits_disks(pool, host, vm)};
  if (out.host != StartFacts::Host::ready) return out;
  if (const auto other = may_run_on(pool, vm, start.kind()))
    out.may_run_on =
        StartFacts::OtherHost{*other, pool.connected(*other),
                              is_asked(pool, *other, vm) ? "" : why_it_may_run(pool, vm, *other)};
  out.why_not_boot = why_not_boot(pool, host, vm, start.kind());
  add_room(pool, host, start, out);
  out.hold = host.terms.stay.hold;
  return out;
}

// The waits are those of TargetChecks::may_pass_soon().
HostProbed judge_host(const Pool& pool, const Host& host,
                      const std::vector<ports::ResourceStatus>& resources) {
  const preflight::HostSide side{.host = host.name(), .info = host.info(), .silent_port = {}};
  const Duration limit = pool.settings.backends_come_within();
  HostProbed out;
  for (const ports::ResourceStatus& status : resources) {
    const auto no = preflight::examine_start(side, status);
    if (!no || (!out.lack.empty() && !is_lost_mount(*no))) continue;
    out = {with_fix(*no), is_lost_mount(*no)};
    const bool is_late = status.condition == ports::Condition::timeout;
    if (is_late || !no->backend.empty()) out.may_end_within = limit;
    if (!is_late) out.since = host.actor.since();
  }
  return out;
}

}  // namespace

void VmCommands::take(const input::StartChecked& event) {
  Host* host = pool_.find(event.host);
  if (!host || !host->starts.contains(event.vm)) return;
  tell(*host, event.vm, judge_host(pool_, *host, event.resources));
  context_.touch(*host);
}

void VmCommands::follow(const VmId& vm, Host& to) {
  const Host* from = pool_.host_of_start(vm);
  if (!from || from == &to || from->starts.at(vm).phase() != StartPhase::leaving) return;
  to.starts.insert(pool_.find(from->name())->starts.extract(vm)).position->second.follow_vm();
  context_.touch_use(from->name());
  context_.touch_use(to);
  say(to, vm, {ReasonCode::start_asked});
}

void VmCommands::move_ended(const VmId& vm, std::string why_not) {
  const Host* found = pool_.host_of_start(vm);
  if (!found) return;
  Host& host = *pool_.find(found->name());
  tell(host, vm, MoveEnded{std::move(why_not)});
  context_.touch(host);
}

void VmCommands::take(const input::StopAsked& event) {
  for (auto& [id, host] : pool_.hosts) {
    if (host.starts.contains(event.vm) && !host.starts.at(event.vm).is_committed())
      refuse(host, event.vm, "somebody typed `nemuri stop`");
    if (host.autostart.pending.contains(event.vm)) cancel_autostart(host, event.vm);
  }
  if (!pool_.vms.contains(event.vm) || pool_.migration_of(event.vm)) return;  // see Migrations
  if (!why_not_stop(pool_, event.vm, event.at_once).empty()) return;
  vms_.tell(event.vm, ToldToStop{});
  const Vm& vm = pool_.vms.at(event.vm);
  const DomainAct act = event.at_once ? DomainAct::switch_off : DomainAct::shut_down;
  context_.ask(effect::Act{{vm.actor.host(), event.vm, act, vm.name}});
}

void VmCommands::take(const input::CreateAsked& event) {
  want(event.host, event.vm,
       {StartKind::create, event.name, event.memory, event.by_client, event.binding});
}

void VmCommands::take(const input::StartAsked& event) {
  want(event.host, event.vm, {StartKind::start, pool_.name_of_vm(event.vm), {}, event.by_client});
}

void VmCommands::want(const HostId& on, const VmId& vm, const Start& start) {
  Host* host = pool_.find(on);
  if (!host) return;
  const Start& known = host->starts.try_emplace(vm, start).first->second;
  context_.touch_use(*host);
  say(*host, vm,
      {.code = start.kind() == StartKind::autostart ? ReasonCode::autostart_begun
                                                    : ReasonCode::start_asked});
  if (known.waits()) say(*host, vm, *known.waits());  // somebody has repeated the command
}

// Asks every connected host whether the VM runs there. Somebody may be starting it with `virsh
// create` or `virsh restore`. These need no definition, and libvirt sends no event until they end.
void VmCommands::ask_hosts(const VmId& vm) {
  for (auto& [id, host] : pool_.hosts) {
    if (!host.actor.connected()) continue;
    context_.may_run(vm, host);
    context_.ask(effect::ReadStatus{id, vm});
  }
}

void VmCommands::take(const input::StatusRead& event) {
  Host* host = pool_.find(event.host);
  if (!host || !event.status || !host->starts.contains(event.vm)) return;
  tell(*host, event.vm, SizeRead{event.status->max_memory, event.status->binding});
}

// The twin may have ended a moment ago. So we look, and the hook asks again before it refuses.
void VmCommands::take(const input::AgentReply& event) {
  const auto& vm = event.reply.start;
  const Host* host = vm ? pool_.find(event.reply.host) : nullptr;
  if (!host) return;
  ports::AgentCommand answer{ports::CommandKind::judge_start,
                             host->actor.boot(),
                             host->actor.epoch_for(context_.epoch),
                             ports::kProbeTimeout,
                             {}};
  answer.vm = vm->vm;
  if (const auto twin = twin_of(context_.now, pool_, host->name(), *vm)) {
    answer.objection = twin->why;
    context_.ask(effect::ReadStatus{twin->host, twin->vm});
  }
  context_.ask(effect::Probe{{host->name(), std::move(answer)}});
}

void VmCommands::go_on(Host& host) {
  for (auto next = host.starts.begin(); next != host.starts.end();) {
    const VmId vm = next++->first;  // tell() may erase this start
    tell(host, vm, start_facts(pool_, host, vm));
  }
}

void VmCommands::tell(Host& host, const VmId& vm, const StartEvent& event) {
  using Action = StartStep::Action;
  Start& start = host.starts.at(vm);
  const StartStep step = start.on(context_.now, event);
  if (step.line) say(host, vm, *step.line);
  if (step.deadline) context_.queue.set_deadline(host, *step.deadline);
  switch (step.action) {
    case Action::wait: return;
    case Action::ask_hosts: return ask_hosts(vm);
    case Action::probe_host: return context_.ask(effect::CheckStart{host.name(), vm});
    case Action::find_host:
      return context_.ask(effect::PlanMove{{.vm = vm, .cause = RepairCause::start}});
    case Action::call_libvirt:
      if (start.by_client()) return;
      if (start.kind() == StartKind::create) return context_.ask(effect::Create{host.name(), vm});
      return context_.ask(effect::Act{{host.name(), vm, DomainAct::start, start.name()}});
    case Action::expect_vm: return context_.may_run(vm, host);
    case Action::done:
      say(host, vm, {ReasonCode::start_done});
      host.starts.erase(vm);
      return end_autostart(host, vm);
    case Action::refused: return refuse(host, vm, step.why);
    case Action::lacks_room:
      host.autostart.lacks_room |= start.kind() == StartKind::autostart;
      return refuse(host, vm, step.why);
    case Action::libvirt_refused:  // somebody may have moved the VM's definition unnoticed
      for (const auto& [id, other] : pool_.hosts)
        if (other.actor.connected()) context_.ask(effect::ReadStatus{id, vm});
      return refuse(host, vm, step.why);
    case Action::ended_at_once: refuse(host, vm, step.why); return end_autostart(host, vm);
  }
}

void VmCommands::take(const input::ActDone& event) {
  Host* host = pool_.find(event.host);
  if (!host) return;
  if (event.act == DomainAct::start && host->starts.contains(event.vm)) {
    StartAnswered answer;
    if (event.failure) answer.error = {event.failure->code, event.failure->detail};
    tell(*host, event.vm, answer);
    context_.touch(*host);
  }
  if (!ports::stops(event.act) || !event.failure) return;
  const Reason why{.code = ReasonCode::not_stopped,
                   .about = event.host.text,
                   .detail = in_quotes(event.failure->detail)};
  say(*host, event.vm, why);
  if (event.failure->code != reactor::Errc::outcome_unknown) vms_.tell(event.vm, Refused{why});
}

void VmCommands::refuse(Host& host, const VmId& vm, std::string why) {
  const Start& start = host.starts.at(vm);
  const Reason reason{.code = ReasonCode::not_started, .about = host.name().text, .detail = why};
  if (start.by_client())
    context_.out.failed_starts[vm] = as_name(start.name()) + " " + to_text(reason);
  if (start.kind() == StartKind::autostart)
    autostart_failed(host, vm, std::move(why));
  else
    say(host, vm, reason);
  host.starts.erase(vm);
  context_.touch_use(host);
}

void VmCommands::say(const Host& host, const VmId& vm, Reason reason) {
  reason.about = host.name().text;
  const bool starts = host.starts.contains(vm);
  context_.report(vm, host.name(), std::move(reason), starts ? host.starts.at(vm).name() : "");
}

}  // namespace actors
