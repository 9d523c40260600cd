#include "actors/reconciler/repairs.h"

#include "actors/pool/start_checks.h"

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

// Nobody has typed `nemuri recover` for a move, so its lines do not name that command.
Reason in_words_for(const RepairQuestion& question, Reason reason) {
  using enum ReasonCode;
  if (!question.is_move()) return reason;
  if (reason.code == repair_waits) reason.code = move_waits;
  if (reason.code == repair_done) reason.code = move_done;
  if (reason.code == repair_failed) reason.code = move_failed;
  return reason;
}

std::string why_no_move(const RepairPlan& plan) {
  if (plan.acts) return "nemuri is moving or repairing another VM; try again after that";
  if (!plan.vms.empty() && !plan.vms.front().why.empty()) return plan.vms.front().why;
  return "it is excluded or inhibited, or has several definitions; see nemuri explain";
}

}  // namespace

void Repairs::go_on() {
  follow_copy();
  tell(reactor::Tick{});
}

void Repairs::take(const input::MoveAsked& event) {
  if (pool_.vms.contains(event.vm)) return;
  const auto to = event.to.text.empty() ? std::nullopt : std::optional{event.to};
  context_.ask(effect::PlanMove{{.vm = event.vm, .cause = RepairCause::migrate, .to = to}});
}

void Repairs::empty(Host& host) {
  constexpr Duration kPlanTakes{30'000};
  if (!host.actor.in_maintenance()) return host.offered.clear();
  if (pool_.repair || definitions_to_move(pool_, host).empty()) return;
  if (context_.now >= host.offer_at) {
    host.offer_at = context_.now + kPlanTakes;
    context_.ask(effect::PlanMove{{.host = host.name(), .cause = RepairCause::maintenance}});
  }
  context_.queue.set_deadline(host, host.offer_at);
}

// Each VM gets one attempt in a maintenance. If a repair runs, its end brings a new question.
void Repairs::take(const input::MovePlanned& event) {
  const RepairPlan& plan = event.plan;
  Host* emptied = pool_.find(plan.question.host.value_or(HostId{}));
  if (emptied) emptied->offer_at = {};
  if (plan.question.cause == RepairCause::migrate) {
    if (plan.acts && !pool_.repair) return take(input::RepairAsked{plan});
    const HostId home = last_host_of(pool_.inventory.at(plan.question.vm)).value_or(HostId{});
    context_.report(plan.question.vm, home,
                    {ReasonCode::stays_defined, {}, home.text, why_no_move(plan)});
    return;
  }
  if (pool_.repair) return;
  const Host* starting = emptied ? nullptr : pool_.host_of_start(plan.question.vm);
  if (starting && starting->starts.at(plan.question.vm).phase() != StartPhase::leaving) return;
  if (emptied) {
    const std::vector<VmId> open = definitions_to_move(pool_, *emptied);
    if (open.empty()) return;
    emptied->offered.insert_range(open);
    for (const VmRepair& vm : plan.vms)
      if (vm.refused && std::ranges::contains(open, vm.id))
        context_.report(vm.id, emptied->name(),
                        {ReasonCode::stays_defined, {}, emptied->name().text, vm.why});
  }
  if (plan.acts && (emptied || starting)) return take(input::RepairAsked{plan});
  if (starting)
    parts_.commands.move_ended(plan.question.vm, plan.vms.empty() ? "" : plan.vms.front().why);
}

void Repairs::take(const input::RepairAsked& event) {
  if (pool_.repair_copy && !event.plan.question.is_move()) give_way();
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

// For a new controller, each host is `unreachable` at first. Only a start and a check need the
// host's agent.
RepairFacts Repairs::facts() const {
  RepairFacts out{.may_act = !parts_.guard.why_not_leading()};
  const RepairPlan& plan = pool_.repair->saved().plan;
  for (const auto& [id, host] : pool_.hosts)
    out.may_act &= parts_.guard.synced() || parts_.guard.has_met(id) ||
                   host.actor.record().is_dead() ||
                   (plan.declares_dead && id == plan.question.host);
  const VmRepair* vm = pool_.repair->current();
  const bool boots = vm && vm->steps.front().boots();
  const bool needs_agent =
      boots || (vm && (vm->steps.front().action == RepairAction::check_target ||
                       vm->steps.front().action == RepairAction::copy_disks));
  for (const HostId& id : pool_.repair->needs_now()) {
    const Host* host = pool_.find(id);
    if (host && host->actor.connected() && (!needs_agent || host->actor.answers())) continue;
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
  const RepairQuestion question = pool_.repair->saved().plan.question;
  if (outcome.line && !vm) context_.report_pool(in_words_for(question, *outcome.line));
  if (outcome.line && vm) {
    const RepairStep& step = vm->steps.front();
    context_.report(vm->id, step.host, in_words_for(question, *outcome.line), vm->name);
    if (outcome.line->code == ReasonCode::repair_step_failed) leave_behind(*vm);
    if (outcome.line->code == ReasonCode::repair_step_done && step.action == RepairAction::define) {
      choose_definition(vm->id, step.host);
      if (Host* host = pool_.find(step.host)) parts_.commands.follow(vm->id, *host);
    }
    if (outcome.line->code == ReasonCode::repair_step_done) look_again(vm->id, step);
  }
  carry_out(outcome.ask);
  if (outcome.progressed) progressed(vm ? std::vector{*vm} : std::vector<VmRepair>{});
  if (outcome.end) end(*outcome.end);
}

void Repairs::end(const Reason& why) {
  const RepairQuestion question = pool_.repair->saved().plan.question;
  pool_.repair_copy.reset();
  for (const VmRepair& left : pool_.repair->vms())
    leave_behind(left);
  context_.report_pool(in_words_for(question, why));
  const bool has_failed = why.code == ReasonCode::repair_failed;
  if (Host* host = pool_.find(question.host.value_or(HostId{}))) {
    host->monitor.repair_ended(context_.now, has_failed);
    context_.touch(*host);
  }
  if (question.cause == RepairCause::start)
    parts_.commands.move_ended(question.vm,
                               has_failed ? "its move has failed; see nemuri tail" : "");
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
  if (step.action == RepairAction::copy_disks) return begin_copy(vm.id, step);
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
