#include "actors/reconciler/repairs.h"

namespace actors {

namespace {

// A repair may wait minutes for another host's boot, and a VM that was left behind may be recovered
// much later. Meanwhile its dead host can get power back without becoming reachable, and somebody
// can start the VM there. So that host's BMC is read before each boot. Only `nemuri recover VM
// --host-is-off` skips this, because a host may be on for hours while somebody repairs it.
std::optional<HostId> host_to_confirm_off(const Pool& pool, const VmRepair& vm) {
  const RepairPlan& plan = pool.repair->saved().plan;
  const bool will_boot = vm.steps.front().boots() && !pool.vms.contains(vm.id);
  const bool is_vouched_for = !plan.declares_dead && plan.question.options.host_is_off;
  if (!will_boot || is_vouched_for) return std::nullopt;
  const std::optional<HostId>& dead = plan.declares_dead ? plan.question.host : vm.dead_host;
  if (!dead || !pool.hosts.contains(*dead) || pool.connected(*dead)) return std::nullopt;
  return dead;
}

}  // namespace

void Repairs::take(const input::RepairAsked& event) {
  if (pool_.repair) return;
  pool_.repair.emplace(SavedRepair{.plan = event.plan, .until = context_.now + Repair::kTimeout});
  progressed(event.plan.vms);
}

void Repairs::take(const input::Leading& event) {
  if (!event.repair) return;
  context_.report_pool({ReasonCode::repair_continued});
  progressed(pool_.repair.emplace(*event.repair).vms());
}

void Repairs::take(const input::Searched& event) {
  if (!event.migration) tell(event);
}

// For a new controller, each host is `unreachable` at first. Only a start needs the host's agent.
RepairFacts Repairs::facts() const {
  RepairFacts out{.may_act = !parts_.guard.why_not_leading()};
  const RepairPlan& plan = pool_.repair->saved().plan;
  for (const auto& [id, host] : pool_.hosts)
    out.may_act &= parts_.guard.synced() || parts_.guard.has_met(id) ||
                   host.actor.record().is_dead() ||
                   (plan.declares_dead && id == plan.question.host);
  const VmRepair* vm = pool_.repair->current();
  const bool boots = vm && vm->steps.front().boots();
  for (const HostId& id : pool_.repair->needs_now()) {
    const Host* host = pool_.find(id);
    if (host && host->actor.connected() && (!boots || host->actor.answers())) continue;
    const bool may_come = host && host->actor.state() != HostState::faulty &&
                          (is_usable(host->actor.state()) ||
                           context_.now - host->actor.since() < Repair::kStepTimeout);
    (may_come ? out.awaited : out.silent) = id;
  }
  if (!vm) return out;
  for (const HostId& id : out.awaited ? pool_.repair->hosts() : std::set<HostId>{})
    if (const Host* host = pool_.find(id); host && host->actor.answers()) out.ready.insert(id);
  const RepairStep& step = vm->steps.front();
  const Migration* migration = pool_.migration_of(vm->id);
  out.vm_is_active =
      pool_.vms.contains(vm->id) || pool_.inventory.at(vm->id).is_unsettled(step.host);
  out.step_goes_on =
      boots ? pool_.find(step.host) && pool_.hosts.at(step.host).starts.contains(vm->id)
            : migration && !asks_for_operator(migration->reason().code) &&
                  pool_.connected(step.from) && pool_.connected(step.host);
  return out;
}

void Repairs::tell(const RepairEvent& event) {
  if (!pool_.repair) return;
  const auto vm = pool_.repair->current() ? std::optional{*pool_.repair->current()} : std::nullopt;
  const RepairOutcome outcome = pool_.repair->on(context_.now, facts(), event);
  if (outcome.line && !vm) context_.report_pool(*outcome.line);
  if (outcome.line && vm) {
    const RepairStep& step = vm->steps.front();
    context_.report(vm->id, step.host, *outcome.line, vm->name);
    if (outcome.line->code == ReasonCode::repair_step_failed) leave_behind(*vm);
    if (outcome.line->code == ReasonCode::repair_step_done && step.action == RepairAction::define)
      choose_definition(vm->id, step.host);
  }
  carry_out(outcome.ask);
  if (outcome.progressed) progressed(vm ? std::vector{*vm} : std::vector<VmRepair>{});
  if (!outcome.end) return;
  for (const VmRepair& left : pool_.repair->vms())
    leave_behind(left);
  context_.report_pool(*outcome.end);
  if (Host* host = pool_.find(pool_.repair->saved().plan.question.host.value_or(HostId{}))) {
    host->monitor.repair_ended(context_.now, outcome.end->code == ReasonCode::repair_failed);
    context_.touch(*host);
  }
  progressed(std::exchange(pool_.repair, std::nullopt)->vms());
}

void Repairs::carry_out(RepairOutcome::Ask ask) {
  using enum RepairOutcome::Ask;
  const VmRepair* vm = pool_.repair->current();
  switch (ask) {
    case nothing: return;
    case check_plan: return context_.ask(effect::CheckRepair{});
    case take_step: return this->take_step(*vm, vm->steps.front());
    case declare_dead: {
      const HostId host = pool_.repair->saved().plan.question.host.value_or(HostId{});
      parts_.hosts.declare_dead(host);
      parts_.discovery.forget_copies_if_dead(host);
      for (const VmRepair& left : pool_.repair->saved().left_behind)
        leave_behind(left);
      return;
    }
    case search: {
      effect::Search all{std::nullopt, vm->id, {}, host_to_confirm_off(pool_, *vm)};
      for (const auto& [id, host] : pool_.hosts)
        if (host.actor.connected()) all.hosts.push_back(id);
      return context_.ask(std::move(all));
    }
  }
}

// Nobody may be watching the repair of a dead host, so this line raises an alert.
void Repairs::leave_behind(const VmRepair& vm) {
  const SavedRepair& repair = pool_.repair->saved();
  if (!repair.checked || !repair.plan.declares_dead || (!vm.refused && !vm.boots())) return;
  context_.report(vm.id, repair.plan.question.host.value_or(HostId{}),
                  {.code = ReasonCode::left_behind,
                   .detail = vm.refused ? vm.why : "type `nemuri recover " + vm.name + "`"},
                  vm.name);
}

void Repairs::take_step(const VmRepair& vm, const RepairStep& step) {
  if (step.action == RepairAction::resume)
    return parts_.migrations.resume(vm.id, {step.from, step.host},
                                    {pool_.repair->saved().plan.question.options.keep.has_value()});
  if (!step.boots()) return context_.ask(effect::RepairCall{{step.host, vm.id}, step.action});
  choose_definition(vm.id, step.host);
  if (step.action == RepairAction::start)
    return parts_.commands.take(input::StartAsked{vm.id, step.host});
  parts_.commands.take(input::CreateAsked{vm.id, step.host, vm.name, vm.memory, false, vm.binding});
}

// All other definitions count as old from now on. An inherited migration would forbid the start, if
// conf.yaml lacks one of its hosts.
void Repairs::choose_definition(const VmId& vm, const HostId& host) {
  if (pool_.inventory.at(vm).runs() || !pool_.find(host)) return;
  if (pool_.inventory.at(vm).is_inherited()) parts_.migrations.save(vm, std::nullopt);
  pool_.inventory.end(vm, host);
  for (const auto& [id, other] : pool_.hosts)
    if (other.actor.record().is_dead()) pool_.inventory.note_recovery(id, vm);
}

// `vms` may have entered or left the repair.
void Repairs::progressed(const std::vector<VmRepair>& vms) {
  context_.ask(effect::SaveRepair{});
  const std::set<HostId> needed = pool_.repair ? pool_.repair->hosts() : std::set<HostId>{};
  for (auto& [id, host] : pool_.hosts)
    host.in_repair = needed.contains(id);
  context_.touch_all();
  for (const VmRepair& vm : vms)
    if (pool_.vms.contains(vm.id)) parts_.inspector.judge(vm.id);
}

}  // namespace actors
