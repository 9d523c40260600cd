#include "drivers/sim/sim_operator.h"

#include <algorithm>
#include <utility>

namespace drivers::sim {

using actors::ports::DomainEvent;
using actors::ports::DomainState;
using actors::ports::ShutoffReason;

namespace {

constexpr Duration kAgain{1'000};
constexpr Duration kRetryTimeout{30'000};  // after this time, a refused command is not tried again
constexpr Duration kSaves{2'000};

}  // namespace

SimOperator::SimOperator(reactor::Scheduler& loop, World& world, Migrator& migrator,
                         const Faults& faults, std::vector<ManualAction> deeds)
    : loop_(loop), world_(world), migrator_(migrator), faults_(faults), deeds_(std::move(deeds)) {}

void SimOperator::start() {
  for (const ManualAction& deed : deeds_)
    loop_.after(deed.at - loop_.now().time_since_epoch(), [this, &deed] { attempt(deed); });
}

void SimOperator::attempt(const ManualAction& deed) {
  const Duration now = loop_.now().time_since_epoch();
  const bool waits_for_loss = deed.kind == ManualActionKind::destroy_remains;
  if (now >= deed.until || (now >= deed.at + kRetryTimeout && !waits_for_loss)) return;
  if (!act(deed)) return loop_.after(kAgain, [this, &deed] { attempt(deed); });
  if (deed.until < Duration::max()) loop_.after(deed.until - now, [this, &deed] { undo(deed); });
}

void SimOperator::undo(const ManualAction& deed) {
  if (!act_back(deed)) loop_.after(kAgain, [this, &deed] { undo(deed); });
}

bool SimOperator::act(const ManualAction& deed) {
  const std::size_t vm = deed.vm;
  const auto host = deed.kind == ManualActionKind::destroy_remains ? remains(vm) : home(vm);
  if (!host || !reaches(*host) || world_.domain(*host, vm)->busy) return false;
  // The operator leaves a VM alone while nemuri has paused it.
  const bool copies_it = deed.kind == ManualActionKind::migrate ||
                         deed.kind == ManualActionKind::migrate_bare ||
                         deed.kind == ManualActionKind::save;
  if (copies_it && world_.domain(*host, vm)->paused_on) return false;
  const Spot at{vm, *host};
  switch (deed.kind) {
    case ManualActionKind::migrate:
    case ManualActionKind::migrate_bare: return migrate(deed, at);
    case ManualActionKind::pause: return pause(at);
    case ManualActionKind::io_error:
      if (migrator_.migrating(vm) || !pause(at)) return false;
      world_.note_io_error(*host, vm);
      return true;
    case ManualActionKind::save: return save(at);
    case ManualActionKind::shut_down: return end_unless_moving(at, ShutoffReason::shut_down);
    case ManualActionKind::destroy_remains:
    case ManualActionKind::destroy: end(vm, *host, ShutoffReason::destroyed); return true;
    case ManualActionKind::destroy_source: return destroy_source(at);
    case ManualActionKind::undefine:
      if (!end_unless_moving(at, ShutoffReason::shut_down)) return false;
      world_.undefine(*host, vm);
      return true;
    case ManualActionKind::rename:
      if (!end_unless_moving(at, ShutoffReason::shut_down)) return false;
      world_.rename(vm, world_.vms()[vm].model.name + "-new");
      return redefine(at);
    case ManualActionKind::redefine: return redefine(at);
    case ManualActionKind::job:
      if (migrator_.migrating(vm)) return false;
      world_.set_busy(*host, vm, true);
      return true;
  }
  return false;
}

bool SimOperator::act_back(const ManualAction& deed) {
  const std::size_t vm = deed.vm;
  switch (deed.kind) {
    case ManualActionKind::migrate:
    case ManualActionKind::migrate_bare:
    case ManualActionKind::redefine: return true;
    case ManualActionKind::pause:
    case ManualActionKind::io_error: return resume(vm);
    case ManualActionKind::undefine: {
      const std::size_t to = deed.to;
      if (!reaches(to)) return false;
      world_.define(to, vm);
      return begin(vm);
    }
    case ManualActionKind::save:
    case ManualActionKind::shut_down:
    case ManualActionKind::rename:
    case ManualActionKind::destroy:
    case ManualActionKind::destroy_remains:
    case ManualActionKind::destroy_source: return begin(vm);
    case ManualActionKind::job:
      for (const std::size_t host : world_.vms()[vm].on)
        world_.set_busy(host, vm, false);
      return true;
  }
  return true;
}

// Resumes a broken postcopy with virsh, as an operator would. libvirt refuses needless commands.
void SimOperator::repair(std::size_t vm) {
  const std::vector<std::size_t> on = world_.vms()[vm].on;
  if (!migrator_.migrating(vm) || on.size() < 2) return;
  loop_.after(kAgain, [this, vm] { repair(vm); });
  const auto failed = [&](std::size_t host) { return is_failed(world_.domain(host, vm)->state); };
  const auto answers = [this](std::size_t host) { return reaches(host); };
  if (std::ranges::none_of(on, failed) || !std::ranges::all_of(on, answers)) return;
  (void)migrator_.pause(vm);
  for (const std::size_t host : on)
    (void)migrator_.end_incoming(vm, host);
  migrator_.resume(vm, [](const auto&) {});
}

// Uses precopy, as `virsh migrate` does by default.
bool SimOperator::migrate(const ManualAction& deed, Spot at) {
  const std::size_t to = deed.to;
  if (to == at.host) return true;
  if (!reaches(to) || migrator_.migrating(at.vm)) return false;
  moving_.emplace(at.vm, to);
  migrator_.begin(
      at.vm, at.host, to, {actors::ports::MigrationMode::precopy},
      [this, vm = at.vm](const auto&) { moving_.erase(vm); },
      deed.kind == ManualActionKind::migrate_bare);
  return true;
}

// During a migration, a VM can be paused only before the copy begins. libvirt then reports the
// pause as a part of the migration (qemuDomainSuspend). A later pause would not last: libvirt
// resumes the VM when the migration ends or fails.
bool SimOperator::pause(Spot at) {
  const Domain& here = *world_.domain(at.host, at.vm);
  const bool moves = here.job;
  if (!runs_here(here.state) || here.paused_on || world_.vms()[at.vm].on.size() > 1) return false;
  world_.wish(at.vm, Wish::paused);
  world_.set_state(at.host, at.vm, moves ? DomainState::paused_migrating : DomainState::paused,
                   moves);
  world_.announce(at.host, at.vm,
                  moves ? DomainEvent::suspended_migrating : DomainEvent::suspended);
  return true;
}

// The VM is paused while its memory is written to disk.
bool SimOperator::save(Spot at) {
  if (migrator_.migrating(at.vm) || !runs_here(world_.domain(at.host, at.vm)->state)) return false;
  world_.wish(at.vm, Wish::off);
  world_.set_state(at.host, at.vm, DomainState::paused, false);
  world_.set_busy(at.host, at.vm, true);
  world_.announce(at.host, at.vm, DomainEvent::suspended);
  loop_.after(kSaves, [this, at] {
    const Domain* here = world_.domain(at.host, at.vm);
    if (here && here->busy) end(at.vm, at.host, ShutoffReason::saved);
  });
  return true;
}

// The owner does not know that the VM already runs on the target of its migration.
bool SimOperator::destroy_source(Spot target) {
  if (!is_part(world_.domain(target.host, target.vm)->state)) return false;
  for (const std::size_t host : world_.vms()[target.vm].on) {
    if (host == target.host || !reaches(host)) continue;
    end(target.vm, host, ShutoffReason::destroyed);
    return true;
  }
  return false;
}

// Keeps an existing Definition, because libvirt still knows how the VM's last run ended.
bool SimOperator::redefine(Spot at) {
  if (!world_.hosts()[at.host].defined.contains(at.vm)) world_.define(at.host, at.vm);
  world_.announce(at.host, at.vm, DomainEvent::changed);
  return true;
}

bool SimOperator::moves_to(std::size_t host) const {
  return std::ranges::any_of(moving_, [&](const auto& move) { return move.second == host; });
}

bool SimOperator::end_unless_moving(Spot at, ShutoffReason how) {
  if (migrator_.migrating(at.vm)) return false;
  end(at.vm, at.host, how);
  return true;
}

void SimOperator::end(std::size_t vm, std::size_t host, ShutoffReason how) {
  world_.wish(vm, Wish::off);
  world_.end(host, vm, how);
  migrator_.guest_ended(vm, host);
}

// libvirt refuses to resume a VM while it is migrated. If the VM was lost meanwhile, its owner
// starts it.
bool SimOperator::resume(std::size_t vm) {
  if (migrator_.migrating(vm)) return false;
  const auto host = home(vm);
  if (!host) return world_.vms()[vm].lost && begin(vm);
  if (!reaches(*host)) return false;
  world_.wish(vm, Wish::runs);
  if (executes(world_.domain(*host, vm)->state)) return true;
  world_.set_state(*host, vm, DomainState::running, false);
  world_.announce(*host, vm, DomainEvent::resumed);
  return true;
}

bool SimOperator::begin(std::size_t vm) {
  const auto host = defined_on(vm);
  if (!host || !reaches(*host) || !world_.has_disks_for(*host, vm) || !clear_remains(vm))
    return false;
  world_.wish(vm, Wish::runs);
  world_.begin(*host, vm);
  return true;
}

// Destroys what a broken migration has left, as nemuri asks an operator to do.
bool SimOperator::clear_remains(std::size_t vm) {
  const std::vector<std::size_t> on = world_.vms()[vm].on;
  if (!std::ranges::all_of(on, [&](std::size_t host) { return reaches(host); })) return false;
  for (const std::size_t host : on) {
    world_.end(host, vm, ShutoffReason::destroyed);
    migrator_.domain_destroyed(vm);
  }
  return true;
}

// Returns true if the host's libvirt answers. Also wakes a sleeping host, as if somebody pressed
// its power button.
bool SimOperator::reaches(std::size_t host) {
  const Host& there = world_.hosts()[host];
  world_.resume(host);
  return there.power == HostPower::awake &&
         !faults_.now(FaultKind::libvirtd_killed, there.model.plan.name);
}

// The host where virsh shows a running or paused VM.
std::optional<std::size_t> SimOperator::home(std::size_t vm) const {
  for (const std::size_t host : world_.vms()[vm].on) {
    const Domain& here = *world_.domain(host, vm);
    if (executes(here.state) || here.state == DomainState::paused) return host;
  }
  return std::nullopt;
}

// The host that has the last part of a lost VM.
std::optional<std::size_t> SimOperator::remains(std::size_t vm) const {
  const Vm& known = world_.vms()[vm];
  return known.lost && known.on.size() == 1 ? std::optional{known.on.front()} : std::nullopt;
}

// A host that defines the VM. A host from which the VM was migrated counts only if there is no
// other one.
std::optional<std::size_t> SimOperator::defined_on(std::size_t vm) const {
  std::optional<std::size_t> out;
  for (std::size_t host = 0; host < world_.hosts().size(); ++host) {
    const auto& defined = world_.hosts()[host].defined;
    const auto found = defined.find(vm);
    if (found == defined.end()) continue;
    if (!out || found->second.shutoff != ShutoffReason::migrated) out = host;
  }
  return out;
}

}  // namespace drivers::sim
