#include "tools/sim/experiments/settled.h"

#include <algorithm>
#include <utility>

#include "actors/inventory/both_ends.h"
#include "actors/pool/start_checks.h"

namespace experiments {

using namespace drivers::sim;

using actors::HostState;
using actors::VmState;
using actors::ports::DomainState;

namespace {

/// Collects what is wrong.
class Look {
 public:
  Look(const Models& models, const actors::Reconciler& reconciler, reactor::Instant now)
      : world_(models.world()), models_(models), reconciler_(reconciler), now_(now) {}

  std::vector<std::string> run() {
    if (!reconciler_.pool().consistent()) wrong("inconsistent", "the pool");
    if (!reconciler_.leads()) wrong("not_leading", *reconciler_.why_not_leading());
    if (reconciler_.pool().repair) wrong("a repair", "the pool");
    if (reconciler_.why_held()) wrong("held", to_text(*reconciler_.why_held()));
    for (const auto& [id, migration] : reconciler_.pool().migrations)
      wrong("a migration " + std::string{name_of(migration.phase())}, migration.plan().vm.text());
    for (std::size_t vm = 0; vm < world_.vms().size(); ++vm)
      look_at_vm(vm);
    for (std::size_t host = 0; host < world_.hosts().size(); ++host)
      look_at_host(host);
    for (const auto& [vm, move] : models_.store().moves())
      look_at_saved(move);
    for (const auto& [vm, defined] : actors::shut_off(reconciler_.pool()))
      look_at_start(vm, defined);
    return std::move(wrong_);
  }

 private:
  void wrong(const std::string& what, const std::string& who) {
    wrong_.push_back(what + ": " + who);
  }

  void look_at_vm(std::size_t vm) {
    const Vm& physical = world_.vms()[vm];
    const auto& known = reconciler_.pool().vms;
    const auto found = known.find(physical.id);
    const std::string& name = physical.model.name;
    if (models_.migrator().migrating(vm)) wrong("under way", name);
    if (!can_be_started(vm)) wrong("defined nowhere", name);
    if (physical.model.has_snapshot) look_at_snapshots(physical);
    if (physical.has_local_disks()) look_at_disks(vm);
    if (physical.runs_nowhere()) {
      if (found != known.end())
        wrong("runs nowhere, but " + std::string{name_of(found->second.actor.state())}, name);
      return;
    }
    const auto runs = where_it_runs(vm);
    if (!runs) return wrong("is not once and whole, as its owner wants it", name + states_of(vm));
    if (found == known.end()) return wrong("runs, but is not known", name);
    const auto& actor = found->second.actor;
    if (actor.host() != *runs) wrong("thought to be on " + actor.host().text, name);
    if (!rests(actor.state()) && physical.wish == Wish::runs)
      wrong(std::string{name_of(actor.state())}, name);
  }

  // Rule 12 of design.md §8.
  void look_at_disks(std::size_t vm) {
    const Vm& physical = world_.vms()[vm];
    std::int64_t real_names = 0;
    for (const Host& host : world_.hosts()) {
      if (!host.disks.contains(vm)) continue;
      const LocalDisk& disk = host.disks.at(vm);
      const std::string who = physical.model.name + " on " + host.model.plan.name.text;
      if (!is_settled(disk.record.state))
        wrong("its disks are " + std::string{actors::name_of(disk.record.state)}, who);
      if (disk.has_real_name && disk.version != physical.disk_version)
        wrong("its disks lack writes", who);
      real_names += disk.has_real_name ? 1 : 0;
    }
    if (real_names != 1)
      wrong(std::to_string(real_names) + " hosts have its disks", physical.model.name);
  }

  void look_at_snapshots(const Vm& vm) {
    const bool saved = models_.store().has_snapshots(vm.id);
    if (saved && !vm.runs_nowhere()) wrong("its snapshots are still in Redis", vm.model.name);
    if (!saved && vm.snapshots.empty() && !models_.store().lost_snapshots(vm.id))
      wrong("its snapshots are lost", vm.model.name);
  }

  bool runs_in_part(const Vm& vm) const {
    return std::ranges::any_of(vm.on, [&](std::size_t host) {
      return actors::runs_in_part(world_.domain(host, *world_.find(vm.id))->state);
    });
  }

  // libvirt forgets how a VM ended when the VM is undefined or the host crashes. A new controller
  // then cannot tell the owner's `virsh destroy` from a crash, so it reports the incomplete copy
  // and leaves it alone.
  bool source_shows_its_end(const actors::ports::SavedMigration& move) const {
    const std::size_t vm = *world_.find(move.vm);
    return world_.hosts()[*world_.find(move.source)].defined.contains(vm) &&
           !world_.vms()[vm].end_forgotten;
  }

  bool can_be_started(std::size_t vm) const {
    return models_.store().moves().contains(world_.vms()[vm].id) ||
           std::ranges::any_of(world_.hosts(),
                               [&](const Host& host) { return host.defined.contains(vm); });
  }

  // `nemuri start` may refuse a VM. But it must not choose an outdated definition while a host has
  // the newest one.
  void look_at_start(const VmId& id, const actors::Defined& chosen) {
    const std::size_t vm = *world_.find(id);
    const auto has_newest = [vm](const Host& host) {
      return host.defined.contains(vm) && !host.defined.at(vm).outdated;
    };
    const Host& host = world_.hosts()[*world_.find(chosen.last->name())];
    if (host.defined.contains(vm) && !has_newest(host) &&
        std::ranges::any_of(world_.hosts(), has_newest) &&
        actors::why_not_start(reconciler_.pool(), id, chosen).empty())
      wrong("would start from an outdated definition", world_.vms()[vm].model.name);
  }

  // The saved definition of a VM may remain only if the VM is lost and this was reported. With
  // `on_lost: restart`, the VM must have been started again, unless its owner may not want that.
  void look_at_saved(const actors::ports::SavedMigration& move) {
    const actors::Pool& pool = reconciler_.pool();
    if (pool.migration_of(move.vm)) return;
    const Vm& physical = world_.vms()[*world_.find(move.vm)];
    if (!physical.runs_nowhere()) return wrong("kept, though it is whole", move.name);
    if (!is_over(move.stage)) return wrong("lost, and nobody was told", move.name);
    if (!physical.lost && move.stage == actors::ports::SavedStage::vanished &&
        runs_in_part(physical) && source_shows_its_end(move))
      wrong("runs in part, though its owner ended it", move.name);
    const bool left = move.stage == actors::ports::SavedStage::lost;
    if (left && physical.lost && pool.settings.migration.on_lost == actors::OnLost::restart)
      wrong("lost, and not started anew", move.name);
  }
  static bool rests(VmState state) { return state == VmState::running; }

  std::string states_of(std::size_t vm) const {
    std::string out;
    for (const std::size_t host : world_.vms()[vm].on)
      out += ", " + std::string{actors::name_of(world_.domain(host, vm)->state)} + " on " +
             world_.hosts()[host].model.plan.name.text;
    return out;
  }

  std::optional<HostId> where_it_runs(std::size_t vm) const {
    std::vector<const Domain*> domains;
    std::optional<HostId> out;
    for (std::size_t host = 0; host < world_.hosts().size(); ++host) {
      const Domain* domain = world_.domain(host, vm);
      if (!domain) continue;
      domains.push_back(domain);
      out = world_.hosts()[host].model.plan.name;
    }
    const bool paused = world_.vms()[vm].wish == Wish::paused;
    const bool whole = domains.size() == 1 && runs_here(domains[0]->state) &&
                       (domains[0]->state == DomainState::paused) == paused;
    return whole ? out : std::nullopt;
  }

  void look_at_host(std::size_t host) {
    const Host& physical = world_.hosts()[host];
    const auto& known = reconciler_.pool().hosts.at(physical.model.plan.name);
    const std::string& name = physical.model.plan.name.text;
    const HostState state = known.actor.state();
    const bool used = !physical.domains.empty();
    const bool awake = physical.power == HostPower::awake;
    if (!awake && physical.power != HostPower::asleep) wrong("neither awake nor asleep", name);
    if (state != (awake ? HostState::awake : HostState::asleep))
      wrong("thought to be " + std::string{name_of(state)}, name);
    const auto& power = reconciler_.pool().settings.power;
    const bool to_prove = power.wake_test == actors::WakeTestMode::required &&
                          !known.actor.record().woke_at();  // still waits for its test
    if (awake && !used && known.autostart.pending.empty() && known.actor.sleeps_if_empty() &&
        !known.reserve && !to_prove && !is_tried_again(known))
      wrong("awake for nothing", name);
    look_at_admission(known);
    for (const auto& [vm, attempts] : known.autostart.pending)
      if (attempts.failures == 0) wrong("not started, and nobody was told", vm.text());
  }

  // A precopy of a busy VM may never end. With the short cool-downs of a chaos run, the next
  // attempt can come before its target has been empty for long enough.
  bool is_tried_again(const actors::Host& host) const {
    const actors::Pool& pool = reconciler_.pool();
    const auto cools = [&](const auto& vm) { return vm.second.actor.free_at() > now_; };
    const reactor::Instant sleeps =
        host.actor.power().idle_at(host.actor.profile(), pool.settings.power);
    return pool.settings.migration.mode == actors::ports::MigrationMode::precopy && sleeps > now_ &&
           sleeps != reactor::Instant::max() && std::ranges::any_of(pool.vms, cools);
  }

  // Reports admission tickets and requests of this host that belong to no VM, and a stuck queue.
  void look_at_admission(const actors::Host& host) {
    const std::string& name = host.name().text;
    const std::int64_t out = host.admission.tickets_out(), waiting = host.admission.waiting();
    if (out > coming(host, VmState::waiting) + coming(host, VmState::moving))
      wrong("a ticket nobody holds", name);
    if (waiting > coming(host, VmState::pending)) wrong("a request of nobody", name);
    if (waiting > 0 && out == 0) wrong("a queue behind nobody", name);
  }

  std::int64_t coming(const actors::Host& admission, VmState state) const {
    return std::ranges::count_if(reconciler_.pool().in_state(state), [&](const VmId& vm) {
      return reconciler_.pool().vms.at(vm).actor.target() == admission.name();
    });
  }

  const World& world_;
  const Models& models_;
  const actors::Reconciler& reconciler_;
  reactor::Instant now_;
  std::vector<std::string> wrong_;
};

}  // namespace

std::vector<std::string> unsettled(const Models& models, const actors::Reconciler& reconciler,
                                   reactor::Instant now) {
  return Look{models, reconciler, now}.run();
}

}  // namespace experiments
