#include "actors/director/migrations.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "actors/inventory/both_ends.h"
#include "actors/migration/operator_commands.h"
#include "reactor/invariant.h"

namespace actors {

using ports::DomainAct;
using ports::KeptStage;

namespace {

std::optional<reactor::Error> error_of(const std::optional<input::Failure>& failure) {
  if (!failure) return std::nullopt;
  return reactor::Error{failure->code, failure->detail};
}

std::optional<std::string> detail_of(const std::optional<input::Failure>& failure) {
  return failure ? std::optional{failure->detail} : std::nullopt;
}

bool only_looks(MigrationEffect effect) {
  return effect == MigrationEffect::look_at_source || effect == MigrationEffect::look_at_target ||
         effect == MigrationEffect::search;
}

bool destroys(MigrationEffect effect) {
  return effect == MigrationEffect::destroy_at_source ||
         effect == MigrationEffect::destroy_at_target;
}

/// The source address of the host's migrations. Empty: not known.
std::string address_of(const Host& host) {
  if (!host.hello) return {};
  const ports::HostHello& hello = *host.hello;
  return ports::in_uri(hello.migration_address.empty() ? hello.address : hello.migration_address);
}

/// The last URI that led to this host, if there is one. An agent may report another host's address.
std::string checked_uri(const Pool& pool, const Host& host) {
  return host.accepted_uri.empty() ? pool.libvirt_uri(host) : host.accepted_uri;
}

/// Collects the URIs, addresses and ports that an operator needs for virsh and ss commands.
Trouble trouble_of(Pool& pool, const MigrationPlan& plan) {
  const Migration& migration = pool.migrations.at(plan.id);
  Trouble out{.vm = plan.vm,
              .source_run = migration.evidence().source.domain_id,
              .target_run = migration.evidence().target.domain_id};
  if (const Host* source = pool.find(plan.source)) {
    out.source_uri = checked_uri(pool, *source);
    out.source_address = address_of(*source);
  }
  if (const Host* target = pool.find(plan.target)) {
    const auto& hello = target->hello;
    const auto facts = hello && hello->facts ? *hello->facts : ports::HostFacts{};
    out.target_uri = checked_uri(pool, *target);
    if (hello) out.migration_address = hello->migration_address;
    out.first_port = facts.first_port;
    out.last_port = facts.last_port;
  }
  return out;
}

/// This order expires before the next step of the recovery. Otherwise it could close the new
/// connection of a resumed migration.
ports::Order end_incoming(const Stage& stage, const MigrationPlan& plan) {
  const Host& target = stage.pool.hosts.at(plan.target);
  return {.kind = ports::OrderKind::end_incoming,
          .boot = target.boot(),
          .epoch = stage.epoch_for(target),
          .ttl = Recovery::order_holds(stage.pool.settings.migration),
          .of = {},
          .vm = plan.vm};
}

/// Only the agent knows the boot. After a reboot, it reports a little later than libvirt answers.
Rebooted rebooted_since(const BootId& old, const Host& host, reactor::Instant now) {
  constexpr Duration kAgentFollows{30'000};
  if (!old.text.empty() && host.hello && host.boot() != old) return Rebooted::yes;
  const bool silent = host.actor.state() == HostState::silent;
  return silent && now < host.linked_at + kAgentFollows ? Rebooted::unknown : Rebooted::no;
}

/// A dry run repairs nothing: it reports the problem and the commands to fix it.
MigrationSettings settings_for(const Settings& settings) {
  MigrationSettings out = settings.migration;
  if (!settings.dry_run) return out;
  out.resume_tries = 0;
  out.on_lost = OnLost::leave;
  return out;
}

/// Returns a third host that may have the rest of the incomplete copy at `end`. That copy may then
/// belong to another migration. Copies that are marked as left over count too, because the mark can
/// be wrong. A copy in state `paused_migrating` can be on a source or on a target.
std::optional<HostId> completed_by(const Pool& pool, const MigrationPlan& plan, End end) {
  using ports::DomainState;
  const auto sends = [](DomainState state) { return is_part(state) && !runs_in_part(state); };
  const auto receives = [](DomainState state) { return is_part(state) && !has_switched(state); };
  for (const HostId& host : hosts_where(pool, plan.vm, end == End::target ? +sends : +receives))
    if (host != plan.source && host != plan.target) return host;
  return std::nullopt;
}

/// Returns why nemuri may not destroy the incomplete copy: this is a dry run, or a third host may
/// have the other part. The migration retries later.
std::optional<NotCleared> why_not_destroy(MigrationEffect effect, const MigrationPlan& plan,
                                          const Pool& pool) {
  NotCleared no{DomainAct::destroy, "nemuri may not destroy its incomplete copy"};
  if (pool.settings.dry_run) return no;
  const End end = effect == MigrationEffect::destroy_at_source ? End::source : End::target;
  const auto third = completed_by(pool, plan, end);
  if (!third) return std::nullopt;
  const Host& host = pool.hosts.at(*third);
  if (!host.linked && host.order) no.silent = third;
  return no;
}

/// Returns the saved definition that must go to make room for that of `next`. A host can end any
/// number of VMs while they migrate, so each source has a limit. Definitions with the same target
/// go first, so that a false target cannot push out the others. Then the oldest, by its domain id.
std::optional<VmId> pushed_out(const Pool& pool, const ports::KeptMove& next) {
  constexpr std::size_t kMostOfSource = 100;
  std::set<std::tuple<bool, std::int64_t, VmId>> in_order;
  for (const auto& [vm, kept] : pool.kept)
    if (const ports::KeptMove& move = kept.move; move.source == next.source && is_over(move.stage))
      in_order.emplace(move.target != next.target, move.source_run.value_or(0), vm);
  if (in_order.size() < kMostOfSource) return std::nullopt;
  return std::get<VmId>(*in_order.begin());
}

}  // namespace

void Migrations::begin(const VmId& vm, const HostId& target, ports::MigrationMode mode) {
  INVARIANT(pool_.migration_of(vm) == nullptr);
  Vm& known = pool_.vms.at(vm);
  known.usual = pool_.hosts.at(known.actor.host()).load.usual(vm);
  MigrationPlan plan{.id = next_id(),
                     .vm = vm,
                     .source = known.actor.host(),
                     .target = target,
                     .mode = mode,
                     .memory = known.max_memory,
                     .source_boot = pool_.hosts.at(known.actor.host()).boot(),
                     .target_boot = pool_.hosts.at(target).boot()};
  const MigrationId migration = plan.id;
  follow(Migration{std::move(plan)});
  vms_.tell(vm, MigrationBegan{});
  tell(migration, Begin{});
}

void Migrations::adopt(const VmId& vm, const Ends& ends, Found found) {
  const auto& [source, target] = ends;
  const MigrationPlan plan{.id = next_id(),
                           .vm = vm,
                           .source = source,
                           .target = target,
                           .memory = pool_.vms.at(vm).max_memory,
                           .source_boot = pool_.hosts.at(source).boot(),
                           .target_boot = pool_.hosts.at(target).boot()};
  const bool ended = pool_.hosts.at(target).record.last_end(vm) >= 0;
  const Migration migration = Migration::adopted(plan, found, stage_.now, ended);
  follow(migration);
  if (const auto kept = pool_.kept.extract(vm); kept && kept.mapped().move.ran_on)
    runs_elsewhere(vm, *kept.mapped().move.ran_on);
  const Load need = pool_.need_of(vm);
  vms_.tell(vm, FoundMoving{source, pool_.hosts.at(source).terms.stay, target, migration.reason()});
  vms_.tell_desk(target, FoundComing{vm, need});
}

// Both hosts stay awake until the migration is over.
void Migrations::follow(Migration migration) {
  stage_.touch_use(migration.plan().source);
  stage_.touch_use(migration.plan().target);
  pool_.add(std::move(migration));
}

std::optional<Migrations::Side> Migrations::side(const HostId& host, const VmId& vm) const {
  const Migration* migration = pool_.migration_of(vm);
  if (!migration) return std::nullopt;
  const MigrationPlan& plan = migration->plan();
  if (plan.source == host) return Side{plan.id, End::source};
  if (plan.target == host) return Side{plan.id, End::target};
  return std::nullopt;
}

void Migrations::runs_elsewhere(const VmId& vm, const HostId& host) {
  if (const Migration* migration = pool_.migration_of(vm))
    return tell(migration->plan().id, StartedElsewhere{host});
  if (!pool_.kept.contains(vm)) return;
  ports::KeptMove& move = pool_.kept.at(vm).move;  // adopt() may take it over later
  if (is_over(move.stage) || move.ran_on || host == move.source || host == move.target) return;
  move.ran_on = host;
  if (!pool_.settings.dry_run) stage_.ask(effect::MarkDefinition{{{}, move}});
}

void Migrations::looked(const Side& side, const ports::DomainLook& look) {
  const MigrationPlan& plan = pool_.migrations.at(side.id).plan();
  const bool at_source = side.end == End::source;
  const Rebooted rebooted =
      rebooted_since(at_source ? plan.source_boot : plan.target_boot,
                     pool_.hosts.at(at_source ? plan.source : plan.target), stage_.now);
  const bool job = look.job == ports::Job::migration;
  tell(side.id, Looked{side.end, look.state, job, likely_ending(look), look.run, rebooted,
                       completed_by(pool_, plan, side.end)});
}

void Migrations::tell(const MigrationId& id, const MigrationEvent& event) {
  const auto found = pool_.migrations.find(id);
  if (found == pool_.migrations.end()) return;
  Migration& migration = found->second;
  const MigrationPlan plan = migration.plan();
  MigrationOutcome outcome = migration.on(stage_.now, settings_for(pool_.settings), event);
  for (PhaseChanged& change : outcome.changes)
    put_on_record(plan, std::move(change));
  for (const MigrationEffect effect : outcome.effects) {
    if (const auto no = destroys(effect) ? why_not_destroy(effect, plan, pool_) : std::nullopt) {
      tell(id, *no);
    } else if (!pool_.settings.dry_run || only_looks(effect)) {
      act(plan, effect);
    }
  }
  if (!outcome.changes.empty()) conclude(id);
}

void Migrations::put_on_record(const MigrationPlan& plan, PhaseChanged change) {
  add_commands(plan, change.reason);
  stage_.say({ActorKind::migration, plan.id.text, pool_.name_of_vm(plan.vm),
              std::string{name_of(change.from)}, std::string{name_of(change.to)},
              std::move(change.reason), plan.vm.text(), plan.source.text});
}

// If an operator has to continue, the reason contains the commands.
void Migrations::add_commands(const MigrationPlan& plan, Reason& reason) const {
  std::string commands = commands_for(reason.code, trouble_of(pool_, plan));
  if (commands.empty()) return;
  for (const End end : {End::source, End::target})
    if (const auto third = completed_by(pool_, plan, end))
      commands =
          third->text + " has a part of this VM, too; find out which two parts belong together";
  reason.detail += (reason.detail.empty() ? "" : "; ") + commands;
}

void Migrations::act(const MigrationPlan& plan, MigrationEffect effect) {
  switch (effect) {
    case MigrationEffect::keep_definition:
      stage_.ask(effect::KeepDefinition{plan.id, kept_of(plan, KeptStage::moving)});
      return;
    case MigrationEffect::check_definition:
      stage_.ask(effect::MarkDefinition{plan.id, kept_of(plan, KeptStage::moving)});
      return;
    case MigrationEffect::save_third_host:
      stage_.ask(effect::MarkDefinition{{{}, kept_of(plan, KeptStage::moving)}});
      return;
    case MigrationEffect::call: stage_.ask(effect::Migrate{plan.id, call_of(plan)}); return;
    case MigrationEffect::look_at_source: stage_.ask(effect::LookAt{plan.source, plan.vm}); return;
    case MigrationEffect::look_at_target: stage_.ask(effect::LookAt{plan.target, plan.vm}); return;
    case MigrationEffect::search:
      stage_.ask(effect::Search{plan.id, plan.vm, others(plan)});
      return;
    case MigrationEffect::pause_source: return act(plan.source, plan.vm, DomainAct::pause_postcopy);
    case MigrationEffect::end_incoming:
      stage_.ask(effect::GiveOrder{plan.target, end_incoming(stage_, plan)});
      return;
    case MigrationEffect::resume:
      stage_.ask(effect::ResumePostcopy{plan.id, call_of(plan)});
      return;
    case MigrationEffect::destroy_at_source: return act(plan.source, plan.vm, DomainAct::destroy);
    case MigrationEffect::destroy_at_target: return act(plan.target, plan.vm, DomainAct::destroy);
    case MigrationEffect::switch_over: return act(plan.source, plan.vm, DomainAct::switch_over);
    case MigrationEffect::suspend_source: return act(plan.source, plan.vm, DomainAct::suspend);
    case MigrationEffect::suspend_target: return act(plan.target, plan.vm, DomainAct::suspend);
    case MigrationEffect::shun_target: return shun(plan.target);
    case MigrationEffect::abort: return act(plan.source, plan.vm, DomainAct::abort);
    case MigrationEffect::start_at_source:
      stage_.ask(effect::StartAnew{plan.source, plan.vm});
      return;
  }
}

void Migrations::act(const HostId& host, const VmId& vm, DomainAct act) {
  stage_.ask(effect::Act{{host, vm, act}});
}

// True if the host surely sleeps and runs no VM. Somebody may have woken it while Redis was away,
// and its agent needs some time to report that.
bool Migrations::surely_sleeps(const Host& host) const {
  constexpr Duration kHelloTakes{10'000};
  const bool sleeps =
      host.actor.state() == HostState::asleep || host.actor.state() == HostState::waking;
  return sleeps && stage_.now - stage_.leads_since >= kHelloTakes;
}

/// The hosts other than source and target that may run the VM.
std::vector<HostId> Migrations::others(const MigrationPlan& plan) const {
  std::vector<HostId> out;
  for (const auto& [id, host] : pool_.hosts)
    if (id != plan.source && id != plan.target && !surely_sleeps(host)) out.push_back(id);
  return out;
}

ports::MigrateCall Migrations::call_of(const MigrationPlan& plan) const {
  const Host& target = pool_.hosts.at(plan.target);
  const auto& hello = target.hello;
  const MigrationSettings& settings = pool_.settings.migration;
  return {.vm = plan.vm,
          .source = plan.source,
          .target = plan.target,
          .mode = plan.mode,
          .bandwidth_mib_s = settings.bandwidth_mib_s,
          .postcopy_bandwidth_mib_s = settings.postcopy_bandwidth_mib_s,
          .target_uri = checked_uri(pool_, target),
          .migration_address = hello ? hello->migration_address : std::string{}};
}

ports::KeptMove Migrations::kept_of(const MigrationPlan& plan, KeptStage stage) const {
  const Vm& vm = pool_.vms.at(plan.vm);
  const Migration* migration = pool_.migration_of(plan.vm);
  const Host& target = pool_.hosts.at(plan.target);
  return {.vm = plan.vm,
          .name = vm.name,
          .vcpus = vm.vcpus,
          .max_memory = vm.max_memory,
          .source = plan.source,
          .target = plan.target,
          .stage = stage,
          .target_boot = target.hello ? std::optional{target.hello->boot.text} : std::nullopt,
          .source_run = vm.run,
          .ran_on = migration ? migration->evidence().ran_on : std::nullopt};
}

void Migrations::conclude(const MigrationId& id) {
  const Migration migration = pool_.migrations.at(id);
  const MigrationPlan& plan = migration.plan();
  Reason why = migration.reason();
  add_commands(plan, why);
  if (migration.broken()) return vms_.tell(plan.vm, Broke{std::move(why)});
  if (migration.over()) finish(migration, std::move(why));
}

void Migrations::shun(const HostId& target) {
  Host& host = pool_.hosts.at(target);
  host.shunned_until = stage_.now + pool_.settings.migration.quarantine;
  stage_.touch_use(host);
}

// Tells the VM first, so that the desk finds it at its new place.
void Migrations::finish(const Migration& migration, Reason why) {
  const MigrationPlan& plan = migration.plan();
  pool_.end(plan.id);
  stage_.touch_use(plan.source);
  stage_.touch_use(plan.target);
  const bool arrived = migration.phase() == Phase::complete;
  const bool stayed = migration.phase() == Phase::stayed;
  if (Host* source = pool_.find(plan.source);
      source && !arrived && fills_memory(pool_.vms.at(plan.vm)))
    source->filled_at = stage_.now;  // see why_must_stay()
  pool_.vms.at(plan.vm).last_error = stayed ? std::optional{to_text(why)} : std::nullopt;
  close_definition(migration);
  if (arrived) {
    came(migration);
  } else if (stayed || migration.taken_to()) {
    vms_.tell(plan.vm, Stayed{std::move(why)});
  } else {
    vanish(migration, std::move(why));
  }
  if (arrived ? migration.evidence().started_on.has_value() : !stayed) expect_remains(plan);
  // A source that lies may report a failure, while the owner has started the VM on the target.
  if (Host* target = pool_.find(plan.target); stayed && target && target->linked)
    stage_.may_run(plan.vm, *target);
  vms_.tell_desk(plan.target, Ended{plan.vm, arrived});
  look_where_it_is(migration);
}

void Migrations::vanish(const Migration& migration, Reason why) {
  const MigrationPlan& plan = migration.plan();
  const auto on = migration.ended_on_target() ? std::optional{plan.target} : std::nullopt;
  if (on) pool_.vms.at(plan.vm).migrated_away = false;
  vms_.tell(plan.vm, Vanished{std::move(why), on});
}

// The VM's owner may have paused it, started a job on it or changed its labels meanwhile. Only the
// migration's record got these events, so check the VM and its definition again.
void Migrations::look_where_it_is(const Migration& migration) {
  const MigrationPlan& plan = migration.plan();
  const HostId& end = migration.phase() == Phase::complete ? plan.target : plan.source;
  if (!pool_.vms.contains(plan.vm)) return;
  const HostId host = migration.taken_to().value_or(end);
  stage_.ask(effect::LookAt{host, plan.vm});
  surveys_.ask(host, plan.vm);
}

// A lost VM is reported once, even by several controllers. Its definition stays saved, so that it
// can be started again. It also stays saved if the VM ended, because libvirt may have removed the
// definition from both hosts.
void Migrations::close_definition(const Migration& migration) {
  const MigrationPlan& plan = migration.plan();
  const bool dry = pool_.settings.dry_run;
  const bool ended = migration.phase() == Phase::ended && !migration.taken_to();
  if (migration.phase() != Phase::lost && !ended) {
    if (!dry) stage_.ask(effect::DropDefinition{plan.vm});
    return;
  }
  const bool meant = ended || migration.evidence().intervention;
  const auto stage = meant ? KeptStage::vanished : KeptStage::lost;
  const ports::KeptMove move = kept_of(plan, stage);
  if (const auto old = pushed_out(pool_, move); old && old != plan.vm) {
    pool_.kept.erase(*old);
    if (!dry) stage_.ask(effect::DropDefinition{*old});
  }
  // The report that a VM ended mentions no incomplete copy, so the tail must still report one.
  pool_.kept[plan.vm] = {.move = move, .told = !ended};
  if (!dry) stage_.ask(effect::MarkDefinition{plan.id, move});
}

void Migrations::came(const Migration& migration) {
  const MigrationPlan& plan = migration.plan();
  Host* target = pool_.find(plan.target);
  if (target) target->load.came(plan.vm, pool_.vms.at(plan.vm).usual);
  vms_.tell(plan.vm,
            CameTo{plan.target, target ? target->terms.stay : StayTerms{}, migration.arrival()});
  vms_.tell(plan.vm, reactor::Tick{});  // lets the VM report that it is flapping
}

// Keeps source and target awake, because they may have an incomplete or restarted copy of the VM.
void Migrations::expect_remains(const MigrationPlan& plan) {
  for (const HostId& end : {plan.source, plan.target})
    if (Host* host = pool_.find(end)) host->passing[plan.vm] = {};
}

void Migrations::unlinked(const HostId& host) {
  std::vector<Side> sides;
  for (const auto& [id, migration] : pool_.migrations) {
    if (migration.plan().source == host) sides.push_back({id, End::source});
    if (migration.plan().target == host) sides.push_back({id, End::target});
  }
  for (const auto& [id, end] : sides)
    tell(id, EndUnlinked{end});
}

void Migrations::tick() {
  std::vector<MigrationId> moving;
  for (const auto& [id, migration] : pool_.migrations)
    moving.push_back(id);
  for (const MigrationId& id : moving)
    tell(id, reactor::Tick{});
}

void Migrations::take(const input::Counted& event) {
  if (const auto here = side(event.stats.source, event.stats.vm))
    tell(here->id, Counted{event.stats});
}

void Migrations::take(const input::Searched& event) {
  Searched found;
  for (const input::HostAnswer& answer : event.answers) {
    const Host* host = pool_.find(answer.host);
    if (!answer.look && !found.silent) found.silent = answer.host;
    if (answer.look && host && is_left_over(*host, *answer.look)) continue;
    if (answer.look && !is_gone(answer.look->state) && !found.found_on)
      found.found_on = answer.host;
    const auto ending = answer.look ? likely_ending(*answer.look) : ports::Ending::unknown;
    if (!is_meant(ending)) continue;
    if (host && host->record.is_old(answer.look->vm)) {
      found.old_end = found.old_end || ending != ports::Ending::crashed;
    } else {
      found.ended_on = answer.host;
      found.ending = ending;
    }
  }
  tell(event.migration, found);
}

void Migrations::take(const input::DefinitionDone& event) {
  const bool none = event.failure && event.failure->code == reactor::Errc::refused;
  tell(event.migration, DefinitionKept{detail_of(event.failure), none});
}

void Migrations::take(const input::MigrateDone& event) {
  tell(event.migration, CallEnded{error_of(event.failure)});
}

void Migrations::take(const input::ResumeDone& event) {
  tell(event.migration, ResumeEnded{error_of(event.failure)});
}

void Migrations::take(const input::ActDone& event) {
  const auto at = side(event.host, event.vm);
  if (!at) return;
  if (event.failure)
    return tell(at->id, NotCleared{event.act, event.failure->detail, event.failure->code});
  if (event.act == DomainAct::destroy) tell(at->id, Destroyed{});
}

void Migrations::take(const input::AgentReply& event) {
  const ports::Reply& reply = event.reply;
  const bool refused = reply.kind == ports::ReplyKind::refused;
  if (const auto at = side(reply.host, *reply.vm))
    tell(at->id,
         IncomingEnded{refused ? std::optional{reply.detail} : std::nullopt, true, reply.order});
}

void Migrations::take(const input::OrderDone& event) {
  const auto at = side(event.host, *event.vm);
  if (!at) return;
  if (event.id) return tell(at->id, IncomingOrdered{*event.id});
  tell(at->id, IncomingEnded{event.detail, false});
}

}  // namespace actors
