#include "actors/reconciler/migrations.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "actors/inventory/both_ends.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/local_disks.h"
#include "actors/pool/migration_cost.h"
#include "actors/pool/migration_facts.h"
#include "actors/pool/start_checks.h"
#include "reactor/invariant.h"

namespace actors {

using ports::DomainAct;
using ports::SavedStage;

namespace {

std::optional<reactor::Error> error_of(const std::optional<input::Failure>& failure) {
  if (!failure) return std::nullopt;
  return reactor::Error{failure->code, failure->detail};
}

bool repair_resumes(const Pool& pool, const VmId& vm) {
  return pool.repair && pool.repair->does(RepairAction::resume, vm);
}

// Another manager raises the downtime itself. An operator waits for a repair, so it has few
// attempts and short pauses.
MigrationSettings settings_for(const Pool& pool, const VmId& vm) {
  MigrationSettings out = pool.settings.migration;
  if (pool.settings.manager || follows_paper(pool.settings))
    out.max_downtime = ports::kDefaultDowntime;
  if (follows_paper(pool.settings)) out.max_useless_passes.reset();
  if (!only_watches(pool, vm)) return out;
  out.resume_tries = repair_resumes(pool, vm) ? 3 : 0;
  out.half_open_timeout = std::min(out.half_open_timeout, Duration{10'000});
  out.on_lost = OnLost::leave;
  return out;
}

bool is_allowed(const Pool& pool, const VmId& vm, MigrationEffect what) {
  using enum MigrationEffect;
  if (!only_watches(pool, vm) || what == poll_source || what == poll_target || what == search ||
      what == read_progress)
    return true;
  return repair_resumes(pool, vm) &&
         (what == resume || what == pause_source || what == end_incoming);
}

// Nobody can pause a VM while its manager migrates it. A pause is the manager's own, and ends by
// itself. And where another manager does not permit postcopy, it answers a switch by such a pause.
bool is_wrong_with_manager(const Pool& pool, const Migration& migration, MigrationEffect what) {
  using enum MigrationEffect;
  if (!pool.settings.manager) return false;
  if (what == switch_over) return !may_be_postcopy(pool.mode_of(migration.plan().vm));
  return what == suspend_source || (what == suspend_target && migration.over());
}

/// Returns the saved definition that must go to make room for that of `next`. A host can end any
/// number of VMs while they migrate, so each source has a limit. Definitions with the same target
/// go first, so that a false target cannot push out the others. Then the oldest, by its domain id.
std::optional<VmId> pushed_out(const Pool& pool, const ports::SavedMigration& next) {
  constexpr std::size_t kMaxOfSource = 100;
  std::set<std::tuple<bool, std::int64_t, VmId>> in_order;
  for (const VmId& vm : pool.inventory.unfollowed())
    if (const ports::SavedMigration& move = pool.inventory.at(vm).operation->saved;
        move.source == next.source && is_over(move.stage))
      in_order.emplace(move.target != next.target, move.source_domain_id.value_or(0), vm);
  if (in_order.size() < kMaxOfSource) return std::nullopt;
  return std::get<VmId>(*in_order.begin());
}

}  // namespace

// Marks other definitions as old. Then a search for a lost VM knows that an unmarked one is new.
void Migrations::begin(const VmId& vm, ports::MigrationMode mode, const Reason& why_this_mode,
                       bool with_disks) {
  const HostId target = pool_.vms.at(vm).actor.target();
  const Host& to = pool_.hosts.at(target);
  const auto disk_move =
      with_disks ? std::optional{next_disk_move(context_.now, pool_, vm)} : std::nullopt;
  MigrationPlan plan = follow(vm, {pool_.vms.at(vm).actor.host(), target},
                              method_for(pool_, vm, to, mode), disk_move);
  plan.takes = cost_of(transfer_of(pool_, vm, &to), mode).takes;
  pool_.inventory.outdate_definitions(vm);
  pool_.add(Migration{plan});
  vms_.tell(vm, MigrationBegan{why_this_mode});
  tell(plan.id, Begin{});
}

// The migration needs no ticket, because an earlier controller gave one.
void Migrations::adopt(const VmId& vm, Found found) {
  const ports::SavedMigration saved = pool_.inventory.at(vm).operation->saved;
  const bool ended = pool_.inventory.at(vm).on(saved.target).last_end > kNoEnd;
  Vm& known = pool_.vms[vm];
  std::tie(known.name, known.vcpus, known.max_memory) =
      std::tie(saved.name, saved.vcpus, saved.max_memory);
  if (known.manual_action == ReasonCode::broken_by_owner) known.manual_action.reset();
  MigrationPlan plan = follow(vm, {saved.source, saved.target}, saved.method, saved.disk_move);
  plan.takes = pool_.speed.time_for(saved.max_memory, pool_.hosts.at(saved.source));
  pool_.add(Migration::adopted(plan, found, context_.now, ended));
  if (saved.ran_on) runs_elsewhere(vm, *saved.ran_on);
  announce(plan, pool_.migration_of(vm)->reason());
  look_at_disks(plan.id);
}

// The copiers answer the same orders with what they have done so far. The last controller may have
// given the move up, and then told the holder of an inhibitor that no migration runs.
bool Migrations::continue_disk_copy(const VmId& vm) {
  const Operation operation = *pool_.inventory.at(vm).operation;
  const ports::SavedMigration& saved = operation.saved;
  const bool may_go_on = saved.disk_move && !only_watches(pool_, vm) &&
                         pool_.inventory.at(vm).home == saved.source &&
                         move_to_continue(pool_, vm, operation.ends()) == saved.disk_move;
  if (!may_go_on || !pool_.connected(saved.source) || !pool_.connected(saved.target)) return false;
  if (pauses(pool_) || keeps_in_place(pool_, vm, Motive::asked) ||
      keeps_out(pool_, pool_.hosts.at(saved.target)))
    return false;
  MigrationPlan plan = follow(vm, operation.ends(), saved.method, saved.disk_move);
  plan.takes = cost_of(transfer_of(pool_, vm, pool_.find(saved.target)), saved.method.mode).takes;
  pool_.add(Migration{plan});
  announce(plan,
           {.code = ReasonCode::adopted, .about = plan.source.text, .detail = plan.target.text});
  tell(plan.id, Begin{});
  return true;
}

void Migrations::announce(const MigrationPlan& plan, Reason why) {
  const VmId& vm = plan.vm;
  const Load need = pool_.need_of(vm);
  vms_.tell(vm, FoundMoving{plan.source, pool_.hosts.at(plan.source).terms.stay, plan.target,
                            std::move(why)});
  vms_.tell_admission(plan.target, FoundComing{vm, need, pool_.vms.at(vm).binding()});
  for (const HostId& end : {plan.source, plan.target})
    if (pool_.connected(end)) inspector_.ask(end, vm);
  inspector_.judge(vm);
}

// The operator has confirmed that both parts belong together, so the migration is nemuri's own now.
void Migrations::resume(const VmId& vm, const Ends& ends, ResumeAsked event) {
  if (!pool_.connected(ends.source) || !pool_.connected(ends.target)) return;
  if (!pool_.migration_of(vm)) {
    const Copy& copy = pool_.inventory.at(vm).on(ends.source);
    const std::int64_t vcpus = pool_.vms.contains(vm) ? pool_.vms.at(vm).vcpus : 1;
    ports::SavedMigration saved{vm, copy.name, vcpus, copy.max_memory, ends.source, ends.target};
    saved.method.mode = ports::MigrationMode::postcopy;
    pool_.inventory.set_operation(vm, Operation{.saved = saved});
    adopt(vm, Found::under_way);
  }
  const MigrationPlan& plan = pool_.migration_of(vm)->plan();
  if (plan.source == ends.source && plan.target == ends.target) tell(plan.id, event);
}

MigrationPlan Migrations::follow(const VmId& vm, const Ends& ends,
                                 const ports::MigrationMethod& method,
                                 std::optional<ports::DiskMove> disk_move) {
  INVARIANT(pool_.migration_of(vm) == nullptr);
  const Vm& known = pool_.vms.at(vm);
  MigrationPlan plan{
      {"m" + std::to_string(++begun_)}, vm, ends.source, ends.target, method, known.max_memory};
  plan.source_boot = pool_.hosts.at(ends.source).actor.boot();
  plan.target_boot = pool_.hosts.at(ends.target).actor.boot();
  ports::SavedMigration saved{vm,          known.name, known.vcpus, known.max_memory,
                              ends.source, ends.target};
  saved.method = method;
  saved.disk_move = plan.disk_move = disk_move;
  if (!plan.target_boot.text.empty()) saved.target_boot = plan.target_boot.text;
  saved.source_domain_id = pool_.inventory.at(vm).on(ends.source).domain_id;
  pool_.inventory.set_operation(vm, Operation{Operation::Status::followed, saved, plan.id});
  return plan;
}

bool Migrations::observe(const HostId& host, const VmId& vm,
                         const std::optional<ports::DomainStatus>& status) {
  const VmEntry& entry = pool_.inventory.at(vm);
  if (!entry.is_followed(host)) {
    if (status && runs_here(entry.on(host).state)) runs_elsewhere(vm, host);
    return false;
  }
  const MigrationPlan& plan = pool_.migration_of(vm)->plan();
  const End end = host == plan.source ? End::source : End::target;
  tell(plan.id, status ? event_of(context_.now, pool_, plan, end, *status) : Polled{end, {}});
  return true;
}

bool Migrations::observe(const ports::EventReport& event) {
  const auto& [host, vm, what] = event;
  const VmEntry& entry = pool_.inventory.at(vm);
  const bool followed = entry.is_followed(host);
  if (followed)
    tell(host, vm, EventReceived{host == entry.home ? End::source : End::target, what});
  else if (what == ports::DomainEvent::started)
    runs_elsewhere(vm, host);
  return followed;
}

void Migrations::runs_elsewhere(const VmId& vm, const HostId& host) {
  const VmEntry& entry = pool_.inventory.at(vm);
  if (entry.is_followed()) return tell(entry.operation->migration, StartedElsewhere{host});
  if (!entry.is_inherited()) return;
  Operation next = *entry.operation;
  if (!next.ends().has(host) && !std::exchange(next.saved.ran_on, host)) save(vm, next);
}

void Migrations::save(const VmId& vm, const std::optional<Operation>& operation) {
  pool_.inventory.set_operation(vm, operation);
  if (pool_.settings.dry_run) return;
  if (!operation) return context_.ask(effect::DropDefinition{vm});
  context_.ask(effect::UpdateMigration{{{}, operation->saved}});
}

void Migrations::cancel(const VmId& vm, std::string why) {
  if (const Migration* migration = pool_.migration_of(vm))
    tell(migration->plan().id, Cancel{std::move(why)});
}

void Migrations::tell(const HostId& host, const VmId& vm, const MigrationEvent& event) {
  if (const VmEntry& entry = pool_.inventory.at(vm); entry.is_followed(host))
    tell(entry.operation->migration, event);
}

void Migrations::tell(const MigrationId& id, const MigrationEvent& event) {
  const auto found = pool_.migrations.find(id);
  if (found == pool_.migrations.end()) return;
  Migration& migration = found->second;
  const MigrationPlan& plan = migration.plan();
  const MigrationOutcome outcome = migration.on(context_.now, settings_for(pool_, plan.vm), event);
  for (const auto& [from, to, why] : outcome.changes)
    context_.out.changes.push_back({ActorKind::migration, plan.id.text, pool_.name_of_vm(plan.vm),
                                    std::string{name_of(from)}, std::string{name_of(to)},
                                    for_vm(pool_, migration, why), plan.vm.text(),
                                    plan.source.text});
  for (const MigrationEffect effect : outcome.effects)
    act(migration, effect);
  if (migration.over())
    return finish(Migration{migration}, for_vm(pool_, migration, migration.reason()));
  if (migration.broken() && !pool_.in_state(VmState::stranded).contains(plan.vm))
    vms_.tell(plan.vm, Broke{for_vm(pool_, migration, migration.reason())});
}

void Migrations::act(const Migration& migration, MigrationEffect what) {
  using enum MigrationEffect;
  const MigrationPlan& plan = migration.plan();
  if (what == destroy_at_source || what == destroy_at_target)
    if (const auto no =
            why_not_destroy(pool_, plan, what == destroy_at_source ? End::source : End::target))
      return migration.over() ? void() : tell(plan.id, *no);
  if (!is_allowed(pool_, plan.vm, what) || is_wrong_with_manager(pool_, migration, what)) return;
  ports::SavedMigration saved = pool_.inventory.at(plan.vm).operation->saved;
  saved.ran_on = migration.evidence().ran_on;
  const auto on = [&](const HostId& host, DomainAct act) {
    context_.ask(effect::Act{{host, plan.vm, act}});
  };
  switch (what) {
    case save_definition: return context_.ask(effect::SaveDefinition{plan.id, saved});
    case check_definition: return context_.ask(effect::UpdateMigration{plan.id, saved});
    case save_third_host: return context_.ask(effect::UpdateMigration{{{}, saved}});
    case call: return context_.ask(effect::Migrate{plan.id, call_of(pool_, migration)});
    case resume: return context_.ask(effect::ResumePostcopy{plan.id, call_of(pool_, migration)});
    case poll_source: return context_.ask(effect::ReadStatus{plan.source, plan.vm});
    case poll_target: return context_.ask(effect::ReadStatus{plan.target, plan.vm});
    case read_progress: return context_.ask(effect::ReadProgress{plan.source, plan.vm});
    case set_downtime:
      return context_.ask(effect::Act{
          {plan.source, plan.vm, DomainAct::set_downtime, {}, migration.precopy()->downtime()}});
    case search: return context_.ask(effect::Search{plan.id, plan.vm, others(plan)});
    case end_incoming:
      return context_.ask(effect::SendCommand{
          plan.target, closing_command(pool_, plan, settings_for(pool_, plan.vm), context_.epoch)});
    case start_at_source: return context_.ask(effect::RestartVm{plan.source, plan.vm});
    case pause_source: return on(plan.source, DomainAct::pause_postcopy);
    case destroy_at_source: return on(plan.source, DomainAct::destroy);
    case destroy_at_target: return on(plan.target, DomainAct::destroy);
    case kill_at_source: return on(plan.source, DomainAct::kill);
    case kill_at_target: return on(plan.target, DomainAct::kill);
    case undefine_at_source: return on(plan.source, DomainAct::undefine);
    case undefine_at_target: return on(plan.target, DomainAct::undefine);
    case switch_over: return on(plan.source, DomainAct::switch_over);
    case suspend_source: return on(plan.source, DomainAct::suspend);
    case suspend_target: return on(plan.target, DomainAct::suspend);
    case abort: return on(plan.source, DomainAct::abort);
    case order_disks:
      return context_.ask(disk_command(pool_, context_.epoch, *migration.disk_copy()));
    case unpause_target: return on(plan.target, DomainAct::unpause);
    case quarantine_target:
      pool_.hosts.at(plan.target)
          .actor.quarantine(context_.now + pool_.settings.migration.quarantine);
      return context_.touch_use(plan.target);
  }
}

// The third hosts that may run the VM. Somebody may have woken a sleeping host while Redis was
// away, and its agent needs some time to report that.
std::vector<HostId> Migrations::others(const MigrationPlan& plan) const {
  constexpr Duration kInfoTakes{10'000};
  const bool sure = context_.now - context_.leads_since >= kInfoTakes;
  std::vector<HostId> out;
  for (const auto& [id, host] : pool_.hosts) {
    const HostState state = host.actor.state();
    const bool sleeps = sure && (state == HostState::asleep || state == HostState::waking);
    if (id != plan.source && id != plan.target && !sleeps && !host.actor.record().is_dead())
      out.push_back(id);
  }
  return out;
}

// Tells the VM first, so that the admission finds it at its new place.
void Migrations::finish(const Migration& migration, Reason why) {
  const VmId& id = migration.plan().vm;
  Vm& vm = pool_.vms.at(id);
  Host &source = pool_.hosts.at(migration.plan().source),
       &target = pool_.hosts.at(migration.plan().target);
  const bool arrived = migration.phase() == Phase::complete,
             failed = migration.phase() == Phase::failed;
  if (!arrived && fills_memory(vm)) source.filled_at = context_.now;  // see why_source_keeps()
  vm.last_error = failed ? std::optional{to_text(why)} : std::nullopt;
  if (failed) remember_refusal(migration);
  if (arrived) pool_.inventory.arrive(id);
  close_operation(migration);
  if (arrived) {
    vm.qemu_differs = false;
    vm.disk_refusals.clear();
    const LoadHistory* history = pool_.history.find(id);
    target.load.came(id, history ? history->outlook() : Outlook{});
    const bool is_typical = vm.actor.state() == VmState::moving && !vm.shared_link &&
                            vm.actor.motive() != Motive::found && !migration.plan().disk_move;
    if (const auto& stats = migration.stats(); stats && is_typical)
      pool_.speed.add({stats->bytes / 1'024}, context_.now - vm.actor.since());
    vms_.tell(id, CameTo{target.name(), target.terms.stay, migration.arrival()});
    vms_.tell(id, reactor::Tick{});  // lets the VM report that it is flapping
  } else if (failed || migration.taken_to()) {
    vms_.tell(id, MoveFailed{std::move(why)});
  } else {
    const HostId& last = (migration.ended_on_target() ? target : source).name();
    pool_.inventory.end(id, last);
    vms_.tell(id, Vanished{std::move(why), last});
  }
  // A source that lies may report a failure, while the owner has started the VM on the target.
  const bool unclear = arrived ? migration.evidence().started_on.has_value() : !failed;
  if (unclear) context_.may_run(id, source);
  if (unclear || (failed && target.actor.connected())) context_.may_run(id, target);
  vms_.tell_admission(target.name(), Ended{id, arrived});
  if (!pool_.vms.contains(id)) return;
  // The VM's owner may have paused it, started a job on it or changed its labels meanwhile.
  const HostId host = migration.taken_to().value_or(vm.actor.host());
  if (migration.switches_off() && (arrived || failed)) {
    vms_.tell(id, ToldToStop{});
    context_.ask(effect::Act{{host, id, DomainAct::kill}});
  }
  context_.ask(effect::ReadStatus{host, id});
  inspector_.ask(host, id);
}

// Otherwise the planner would copy the same disks again and again, or wake the target in vain.
void Migrations::remember_refusal(const Migration& migration) {
  constexpr std::chrono::hours kLasts{6};
  const DiskFailure* no = migration.disk_copy() ? migration.disk_copy()->failure() : nullptr;
  if (!no || no->outcome == ports::DiskOutcome::failed) return;
  const HostId target = no->is_of_source ? HostId{} : migration.plan().target;
  std::vector<DiskRefusal>& all = pool_.vms.at(migration.plan().vm).disk_refusals;
  std::erase_if(all, [&](const DiskRefusal& old) { return old.target == target; });
  all.push_back({target, no->why, context_.now + kLasts});
}

// A lost VM is reported once, even by several controllers. Its definition stays saved, so that it
// can be started again. It also stays saved if the VM ended, because libvirt may have removed the
// definition from both hosts.
void Migrations::close_operation(const Migration& migration) {
  const VmId& vm = migration.plan().vm;
  pool_.end(migration.plan().id);
  const bool lost = migration.phase() == Phase::lost;
  if (!lost && (migration.phase() != Phase::ended || migration.taken_to()))
    return save(vm, std::nullopt);
  ports::SavedMigration saved = pool_.inventory.at(vm).operation->saved;
  saved.stage =
      lost && !migration.evidence().intervention ? SavedStage::lost : SavedStage::vanished;
  if (const auto old = pushed_out(pool_, saved)) save(*old, std::nullopt);
  save(vm, Operation{lost ? Operation::Status::lost : Operation::Status::closed, saved});
}

void Migrations::disconnected(const Host& host) {
  for (auto next = pool_.migrations.begin();
       host.use.moves > 0 && next != pool_.migrations.end();) {
    const MigrationPlan plan = next++->second.plan();
    if (plan.source == host.name()) tell(plan.id, EndDisconnected{End::source});
    if (plan.target == host.name()) tell(plan.id, EndDisconnected{End::target});
  }
}

void Migrations::tick() {
  for (auto next = pool_.migrations.begin(); next != pool_.migrations.end();) {
    const MigrationId id = next++->first;
    look_at_disks(id);
    tell(id, reactor::Tick{});
  }
}

// A copy of disks takes long enough for a backup to begin, which would read frozen files.
void Migrations::look_at_disks(const MigrationId& id) {
  const auto found = pool_.migrations.find(id);
  if (found == pool_.migrations.end() || !found->second.plan().disk_move) return;
  const MigrationPlan plan = found->second.plan();
  const ports::DiskRecord* record = disk_record(pool_, plan.target, plan.vm);
  if (record && record->accepted == plan.disk_move) return tell(id, DisksAccepted{});
  const Inhibitor* one = stops_disk_copy(pool_, plan.vm, plan.source);
  if (one && found->second.phase() == Phase::copying_disks)
    tell(id, Cancel{"it is " + to_text(one->reason())});
}

void Migrations::take(const input::InfoRead& event) {
  if (const Host* host = pool_.find(event.host); host && host->use.moves > 0)
    for (auto next = pool_.migrations.begin(); next != pool_.migrations.end();)
      look_at_disks(MigrationId{next++->first});
}

void Migrations::take(const input::StopAsked& event) {
  const Migration* migration = pool_.migration_of(event.vm);
  if (!migration || !why_not_stop(pool_, event.vm, event.at_once).empty()) return;
  context_.report(event.vm, migration->plan().source, {ReasonCode::stop_in_migration});
  tell(migration->plan().id, SwitchOff{});
}

void Migrations::take(const input::Counted& event) {
  tell(event.stats.source, event.stats.vm, Counted{event.stats});
}

// A guest may become busy while it moves. QEMU may also take one step more than was planned.
void Migrations::take(const input::ProgressRead& event) {
  const Migration* migration = pool_.migration_of(event.vm);
  if (!migration || migration->plan().source != event.host) return;
  const bool too_slow =
      event.progress && saves_power(pool_.vms.at(event.vm).actor.motive()) &&
      event.progress->throttle_pct > kMaxThrottleToSavePct + ports::kThrottleStepPct;
  tell(migration->plan().id, Progressed{event.progress});
  if (too_slow) cancel(event.vm, "the guest has become too busy for a move that only saves power");
}

void Migrations::take(const input::Searched& event) {
  if (!event.migration) return;
  Searched found;
  for (const input::HostAnswer& answer : event.answers) {
    if (!answer.status && !found.unreachable) found.unreachable = answer.host;
    if (!answer.status) continue;
    const Copy& known = pool_.inventory.at(answer.status->vm).on(answer.host);
    if (known.is_superseded() && known.domain_id == answer.status->domain_id) continue;
    if (!is_gone(answer.status->state) && !found.found_on) found.found_on = answer.host;
    const ports::ShutoffReason ending = likely_shutoff(*answer.status);
    if (!is_intentional(ending)) continue;
    if (known.is_old()) {
      found.old_end = found.old_end || ending != ports::ShutoffReason::crashed;
    } else {
      found.ended_on = answer.host;
      found.shutoff = ending;
    }
  }
  tell(*event.migration, found);
}

void Migrations::take(const input::DefinitionDone& event) {
  const auto& no = event.failure;
  tell(event.migration,
       no ? DefinitionSaved{no->detail, no->code == reactor::Errc::refused} : DefinitionSaved{});
}

void Migrations::take(const input::MigrateDone& event) {
  tell(event.migration, CallEnded{error_of(event.failure)});
}

void Migrations::take(const input::ResumeDone& event) {
  tell(event.migration, ResumeEnded{error_of(event.failure)});
}

void Migrations::take(const input::ActDone& event) {
  const auto& [host, vm, act, failure] = event;
  if (failure) return tell(host, vm, ActFailed{act, failure->detail, failure->code});
  if (act == DomainAct::destroy) tell(host, vm, Destroyed{});
}

void Migrations::take(const input::AgentReply& event) {
  const ports::Reply& reply = event.reply;
  if (const auto& answer = reply.disks; answer && pool_.migration_of(answer->vm)) {
    const MigrationPlan& plan = pool_.migration_of(answer->vm)->plan();
    const bool may_get_space = answer->report.outcome == ports::DiskOutcome::lacks_space &&
                               copy_to_give_up(pool_, pool_.hosts.at(plan.target), plan.vm);
    if (reply.host == (is_for_source(answer->step) ? plan.source : plan.target))
      tell(reply.host, answer->vm, DisksAnswered{*answer, may_get_space});
  }
  if (!reply.vm || reply.probe) return;
  const bool refused = reply.kind == ports::ReplyKind::refused;
  tell(reply.host, *reply.vm,
       CloseAnswered{refused ? std::optional{reply.detail} : std::nullopt, true, reply.command});
}

void Migrations::take(const input::CommandSent& event) {
  if (!event.vm || event.command != ports::CommandKind::end_incoming) return;
  if (event.id) return tell(event.host, *event.vm, CloseSent{*event.id});
  tell(event.host, *event.vm, CloseAnswered{event.detail, false});
}

}  // namespace actors
