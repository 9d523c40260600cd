#include "tools/sim/experiments/invariant_checker.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

namespace experiments {

using namespace drivers::sim;

using actors::Motive;
using actors::VmState;
using actors::ports::DomainAct;
using actors::ports::DomainEvent;
using actors::ports::DomainState;
using actors::ports::MigrateCall;

namespace {

constexpr Duration kEventTakes{20};

/// The host whose ticket the VM needs now. Migrations that this controller did not begin need none.
std::optional<HostId> ticket_of(const actors::Pool& pool, const VmId& vm) {
  if (!pool.in_state(VmState::waiting).contains(vm) && !pool.in_state(VmState::moving).contains(vm))
    return std::nullopt;
  const actors::VmActor& actor = pool.vms.at(vm).actor;
  return actor.motive() == Motive::found ? std::nullopt : std::optional{actor.target()};
}

}  // namespace

InvariantChecker::InvariantChecker(const reactor::Scheduler& loop, Models& models,
                                   const actors::Settings& settings)
    : loop_(loop), models_(models), settings_(settings), fences_(loop, models) {
  models.world().add(*this);
}

void InvariantChecker::broke(const std::string& rule, const std::string& who) {
  const auto ms = loop_.now().time_since_epoch().count();
  broken_.push_back(fmt::format("{:3}.{:03} {}: {}", ms / 1'000, ms % 1'000, rule, who));
}

bool InvariantChecker::in_use(std::size_t host) const {
  return !models_.world().hosts()[host].domains.empty() || models_.migrator().involves(host);
}

// True if the controller may not know that the host is in use: somebody else migrates a VM to it,
// its libvirt cannot be reached, or all its domains are very new. Then a command to sleep is no
// error, and the agent refuses it.
bool InvariantChecker::just_begun(std::size_t host) const {
  const Host& there = models_.world().hosts()[host];
  return models_.hands().moves_to(host) ||
         models_.faults().now(FaultKind::link_lost, there.model.plan.name) ||
         std::ranges::all_of(there.domains, [&](const Domain& domain) {
           return loop_.now() - domain.since < kEventTakes;
         });
}

void InvariantChecker::happened(std::size_t host, std::size_t vm, DomainEvent domain_event) {
  hosts_changed_.insert(host);
  vms_changed_.insert(vm);
  if (domain_event == DomainEvent::started) check_second_copy(host, vm);
  if (domain_event == DomainEvent::started && to_boot_.erase(vm) > 0)
    models_.world().wish(vm, Wish::runs);
  if (domain_event == DomainEvent::started && models_.world().vms()[vm].wish == Wish::off)
    broke("started, though its owner ended it", models_.world().vms()[vm].model.name);
  if (domain_event == DomainEvent::started) ended_.erase(vm);  // a VM that was started has no hold
  if (models_.world().vms()[vm].wish == Wish::off) note_stop(host, vm);
  if (domain_event == DomainEvent::suspended_postcopy) switched_[vm] = loop_.now();
  if (models_.hands().moves(vm) || !followed_.contains(vm)) return;
  if (domain_event == DomainEvent::stopped_migrated || domain_event == DomainEvent::stopped_failed)
    ended_[vm] = loop_.now();
}

// Rule 10 of design.md §8. The two parts of a postcopy are a complete copy, too.
void InvariantChecker::check_second_copy(std::size_t host, std::size_t vm) {
  const World& world = models_.world();
  const std::vector<std::size_t>& on = world.vms()[vm].on;
  const bool has_complete_copy = std::ranges::any_of(on, [&](std::size_t other) {
    return other != host && runs_here(world.domain(other, vm)->state);
  });
  if (has_complete_copy || on.size() > 2) broke("a second copy", world.vms()[vm].model.name);
}

void InvariantChecker::note_stop(std::size_t host, std::size_t vm) {
  stopped_[vm] = loop_.now();
  const Vm& known = models_.world().vms()[vm];
  const bool in_migration = models_.migrator().migrating(vm) || known.lost;  // or in a broken one
  if (known.left.host == host && in_migration && !models_.hypervisor().is_heard(host))
    unheard_.insert(vm);
}

// The controller learns that a VM in `unheard_` was stopped when the host's connection is back.
void InvariantChecker::hear_of_stops() {
  std::erase_if(unheard_, [this](std::size_t vm) {
    const Vm& known = models_.world().vms()[vm];
    if (known.wish != Wish::off) return true;
    stopped_[vm] = loop_.now();
    return models_.hypervisor().is_heard(*known.left.host);
  });
}

// libvirt forgets in a crash that the owner ended a VM. If the controller does not know it either,
// nobody can tell this VM from one that was lost in the crash. So it may be started again.
void InvariantChecker::forget_end(std::size_t vm) {
  models_.world().wish(vm, Wish::runs);
  models_.world().lose(vm);
}

// A new controller learns of an earlier stop only when it connects to the host.
void InvariantChecker::controller_starts() {
  ended_.clear();
  followed_.clear();
  fences_.controller_starts();
  for (std::size_t vm = 0; vm < models_.world().vms().size(); ++vm) {
    const Vm& known = models_.world().vms()[vm];
    if (known.end_forgotten) forget_end(vm);
    const bool has_remains = known.on.size() == 1 && known.left.host && known.wish == Wish::off &&
                             is_part(models_.world().domain(known.on.front(), vm)->state);
    if (has_remains) unheard_.insert(vm);
  }
}

void InvariantChecker::power_changed(std::size_t host) {
  hosts_changed_.insert(host);
  if (models_.world().hosts()[host].power != HostPower::off) return;
  for (const auto& [vm, at] : stopped_) {
    const auto& known = models_.world().vms()[vm];
    const bool unheard = unheard_.contains(vm) || loop_.now() - at < kEventTakes;
    if (unheard && known.wish == Wish::off && known.left.host == host) forget_end(vm);
  }
}

// Rules 2, 3 and 5 of design.md §8.
void InvariantChecker::check_migrate(const MigrateCall& call) {
  ++migrations_;
  const std::size_t vm = *models_.world().find(call.vm);
  const bool others = models_.hands().moves(vm);
  if (models_.migrator().migrating(vm) && !others) broke("a VM in two migrations", call.vm.text());
  if (models_.store().gone()) broke("a migration while not leading", call.vm.text());
  const auto ended = ended_.find(vm);
  const auto hold = std::min(settings_.hold_default, settings_.hold_warehouse);
  if (ended != ended_.end() && loop_.now() - ended->second < hold)
    broke("moved within its hold", call.vm.text());
  check_promises(call);
}

// Rule 11 of design.md §8.
void InvariantChecker::check_promises(const MigrateCall& call) {
  const World& world = models_.world();
  for (const auto& [name, promise] : promises_) {
    const bool is_of_pool = !promise.vm && !promise.host;
    const bool is_concerned = is_of_pool || promise.vm == world.find(call.vm) ||
                              promise.host == world.find(call.source) ||
                              promise.host == world.find(call.target);
    if (promise.no_migration && is_concerned) broke("moved against " + name, call.vm.text());
  }
}

void InvariantChecker::check_act(const HostId& host, const VmId& vm, DomainAct act) {
  const auto& owned = models_.world().vms()[*models_.world().find(vm)];
  if (act == DomainAct::suspend && owned.wish == Wish::runs)
    broke("paused, though its owner wants it to run", vm.text());
  const Domain* there =
      models_.world().domain(*models_.world().find(host), *models_.world().find(vm));
  const bool destroys =
      there && (act == DomainAct::discard || (act == DomainAct::destroy && is_part(there->state)));
  if (destroys && given_up_ == vm && !runs_here(there->state))
    models_.world().lose(*models_.world().find(vm));
  // `nemuri recover` may remove the failed part of a migration while the whole VM runs elsewhere.
  const auto has_whole_vm = [&](std::size_t other) {
    return runs_here(models_.world().domain(other, *models_.world().find(vm))->state);
  };
  const bool is_leftover = destroys && in_repair_ == vm && is_failed(there->state) &&
                           std::ranges::any_of(owned.on, has_whole_vm);
  if (destroys && !is_leftover && !owned.runs_nowhere()) broke("destroyed", vm.text());  // rule 4
  const bool stops = actors::ports::stops(act) || act == DomainAct::kill;
  if (stops && !to_stop_.contains(*models_.world().find(vm))) broke("stopped unasked", vm.text());
  if (act == DomainAct::abort) check_abort(host, vm);
}

// The tail has a line for each change of a VM's state.
void InvariantChecker::read(const actors::Change& line) {
  if (line.kind == actors::ActorKind::vm &&
      (line.to == name_of(VmState::waiting) || line.to == name_of(VmState::moving)))
    leaving_.push_back(VmId::parse(line.id).value());
}

// Reports an abort after the switch to postcopy. The abort is no error if nemuri cannot know of the
// switch: the source does not answer, or the switch is very recent. libvirt then refuses it.
void InvariantChecker::check_abort(const HostId& source, const VmId& vm) {
  const auto here = models_.world().find(source);
  const Domain* domain = models_.world().domain(*here, *models_.world().find(vm));
  const bool answers = models_.hypervisor().is_heard(*here);
  const auto switched = switched_.find(*models_.world().find(vm));
  const bool unheard = switched != switched_.end() && loop_.now() - switched->second < kEventTakes;
  if (answers && !unheard && domain && domain->state == DomainState::paused_postcopy)
    broke("abort of a migration that has switched", vm.text());
}

// Rules 1, 5 and 11 of design.md §8.
void InvariantChecker::check_agent_command(const HostId& host,
                                           const actors::ports::AgentCommand& command) {
  if (command.kind != actors::ports::CommandKind::suspend) return;
  ++suspends_;
  const std::size_t here = *models_.world().find(host);
  if (in_use(here) && !just_begun(here)) broke("told to sleep while in use", host.text);
  if (models_.store().gone()) broke("told to sleep while not leading", host.text);
  const bool reboots = command.mode == actors::ports::SleepMode::reboot;
  for (const auto& [name, promise] : promises_) {
    const bool forbids = promise.no_sleep && !(reboots && promise.allows_reboot);
    if (forbids && promise.host.value_or(here) == here)
      broke("told to sleep against " + name, host.text);
  }
}

// Rule 9 of design.md §8.
void InvariantChecker::check_power_off(const HostId& host) {
  if (settings_.power.on_failure != actors::OnFailure::fence)
    return broke("power cut without the setting", host.text);
  if (const auto rule = fences_.broken_by_cut(*models_.world().find(host))) broke(*rule, host.text);
}

// Checks rules 1 and 2 of design.md §8 on the simulated world.
void InvariantChecker::check(const actors::Reconciler& reconciler) {
  for (const VmId& vm : std::exchange(leaving_, {})) {
    if (reconciler.pool().migration_of(vm)) followed_.insert(*models_.world().find(vm));
    check_ticket(reconciler.pool(), vm);
  }
  for (const std::size_t host : hosts_changed_)
    check_host(host);
  for (const std::size_t vm : vms_changed_)
    check_vm(vm);
  for (const std::size_t vm : models_.world().take_lost_writes())
    broke("runs on disks that lack its writes", models_.world().vms()[vm].model.name);
  note_repair(reconciler.pool().repair);
  hear_of_stops();
  if (settings_.power.on_failure == actors::OnFailure::fence) fences_.look();
  hosts_changed_.clear();
  vms_changed_.clear();
}

void InvariantChecker::note_repair(const std::optional<actors::Repair>& repair) {
  const actors::VmRepair* vm = repair ? repair->current() : nullptr;
  in_repair_ = repair ? repair->saved().plan.question.vm : VmId{};
  given_up_ =
      vm && repair->saved().plan.question.options.give_up ? std::optional{vm->id} : std::nullopt;
  if (vm && vm->steps.front().boots()) to_boot_.insert(*models_.world().find(vm->id));
}

void InvariantChecker::check_ticket(const actors::Pool& pool, const VmId& vm) {
  const auto host = ticket_of(pool, vm);
  if (!host) return;
  std::set<VmId>& holders = tickets_[*host];
  std::erase_if(holders, [&](const VmId& other) { return ticket_of(pool, other) != host; });
  holders.insert(vm);
  if (std::ssize(holders) > pool.hosts.at(*host).terms.admission.tickets)
    broke("too many tickets out", host->text);
  const auto limit = settings_.migration.max_parallel;
  const auto is_ours = [&](const VmId& other) { return ticket_of(pool, other).has_value(); };
  if (limit && std::ranges::count_if(pool.in_state(VmState::moving), is_ours) > *limit)
    broke("too many migrations at a time", vm.text());
}

// A host that is in use must be awake. A crashed host is no violation: its VMs are already gone.
void InvariantChecker::check_host(std::size_t host) {
  const Host& there = models_.world().hosts()[host];
  if (there.power == HostPower::awake || there.power == HostPower::off) return;
  if (in_use(host)) broke("not awake while in use", there.model.plan.name.text);
}

void InvariantChecker::check_vm(std::size_t vm) {
  const World& world = models_.world();
  const Vm& known = world.vms()[vm];
  const auto running = std::ranges::count_if(
      known.on, [&](std::size_t host) { return executes(world.domain(host, vm)->state); });
  if (running > 0 && known.wish == Wish::off)
    broke("runs, though its owner ended it", known.model.name);
  const auto waits_for_memory = [&](std::size_t host) {
    return world.domain(host, vm)->paused_on.has_value();
  };
  const bool none_may = known.lost || std::ranges::any_of(known.on, waits_for_memory) ||
                        known.wish != Wish::runs || models_.migrator().migrating(vm);
  if (running > 1 || (running == 0 && !none_may))
    broke("runs " + std::to_string(running) + " times", known.model.name);
}

}  // namespace experiments
