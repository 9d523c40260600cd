// The real controller on the models of drivers/sim, driven step by step by a test. The checker and
// the rules of witness.h check the run. Hosts have one core and 16 GiB, VMs one vCPU and 2 GiB.
#pragma once

#include <doctest/doctest.h>

#include "actors/reconciler/reconciler.h"
#include "drivers/sim/models.h"
#include "tests/actors/sim_cloud.h"
#include "tests/vm_id.h"

using namespace std::chrono_literals;
using drivers::sim::FaultKind;

/// Behaviour for which the models have no fault. The fixture adds it at the ports.
struct HostQuirks {
  std::optional<actors::ports::RefusalKind> refuses;  ///< to sleep
  std::string says = "it says no";                    ///< with a refusal
  std::vector<std::string> duties;
  std::optional<std::vector<std::string>> lockless_mounts;
  actors::Kib programs;                     ///< memory that other programs use
  std::vector<std::string> machines{"pc"};  ///< that its QEMU knows
  std::int64_t libvirt_version = 9'000'000;
  bool tells_power = true, answers_inspections = true;
  actors::Duration start_takes = 2s;               ///< of a VM
  std::optional<actors::ports::MigrationTls> tls;  ///< with this, the host has joined
  std::vector<std::int64_t> closed_ports;          ///< of other hosts, for this one
  bool loses_start_call = false;                   ///< the connection of a start ends after 10 s
};

struct VmQuirks {
  std::optional<std::string> unmovable;
  std::string machine = "pc";
  std::vector<std::string> labels, disks;
  std::optional<actors::ports::UseKind> use;  ///< as the agent of its host sees it
  bool hidden = false;                        ///< from its host's samples
  bool locked = false;                        ///< the storage refuses the lock of its disk
};

class World {
 public:
  using Name = const std::string&;

  /// `copy_takes`: the time that a migration needs for 2 GiB.
  explicit World(const actors::Settings& settings, actors::Duration copy_takes = 2s);
  World(World&&) noexcept;
  ~World();

  /// Change the hardware before you do anything else.
  drivers::sim::HostModel& hardware(Name host);
  /// Lets a full host or NUMA node kill a VM. Call it before you do anything else, too.
  void enable_oom_killer();
  HostQuirks& host(Name host);
  VmQuirks& vm(Name vm);

  /// Starts a controller if none runs. False: `reached` did not come true within `limit`.
  bool run_until(const std::function<bool()>& reached, actors::Duration limit = 10min);
  void run(actors::Duration time) {
    run_until([] { return false; }, time);
  }
  /// Kills the controller, forgets its changes and effects, and runs only the models.
  void run_without_controller(actors::Duration time);
  reactor::Instant now() const;

  // What operators and guests do.
  void give(actors::Input input);
  void pause(std::optional<reactor::Instant> until = {}) {
    give(actors::input::InhibitAsked{
        {.id = {.name = actors::kPauseName}, .what = actors::Inhibit::pause, .until = until}});
  }
  void resume() { give(actors::input::InhibitEnded{{.name = actors::kPauseName}}); }
  void set(const actors::Settings& settings);
  /// Defines the VM on the host, and starts it.
  void add(Name vm, Name host, std::int64_t mcores = 50, std::int64_t gib = 2);
  void define(Name vm, Name host, std::int64_t gib = 2);
  /// Defines a VM on the host `model.on`, without starting it. Use this for a VM with a binding or
  /// a CPU mode, and then call add() with its name.
  void define(const drivers::sim::VmModel& model);
  void load(Name vm, std::int64_t mcores) { sim().want(vm_at(vm), mcores * 1'000); }
  void load_all(std::int64_t mcores) {
    for (const auto& one : sim().vms())
      load(one.id.text(), mcores);
  }
  void shut_off(Name vm);
  /// Shuts the VM off and removes its definition.
  void stop(Name vm);
  /// Begins a migration, as virsh does.
  void move(Name vm, Name to,
            actors::ports::MigrationMode mode = actors::ports::MigrationMode::precopy);
  /// Presses the power button, and waits until the host runs.
  void come_up(Name host);

  // What goes wrong.
  void fail(Name host, FaultKind kind, actors::Duration by = {}) {
    models().fail(kind, {host}, by);
  }
  void mend(Name host, FaultKind kind) { models().mend(kind, {host}); }
  /// No samples come from the host, and neither its libvirt nor its BMC answers.
  void cut_off(Name name, bool cut = true);
  /// Waits until the VM runs on the target of a postcopy. Then the postcopy breaks.
  void break_postcopy(Name vm);

  // What is true in the models.
  drivers::sim::Models& models() const;
  /// The controller uses it only if the settings have a cloud.
  drivers::sim::SimCloud& cloud() const;
  drivers::sim::World& sim() const { return models().world(); }
  std::size_t host_at(Name host) const { return sim().find(actors::HostId{host}).value(); }
  std::size_t vm_at(Name vm) const { return sim().find(vm_id(vm)).value(); }
  /// The VM's host; during a migration, the source. Empty: the VM does not run.
  std::string place(Name vm) const;
  bool migrating(Name vm) const { return models().migrator().migrating(vm_at(vm)); }
  bool up(Name host) const {
    return sim().hosts()[host_at(host)].power == drivers::sim::HostPower::awake;
  }

  // What the controller knows.
  const actors::Settings& settings() const;
  const actors::Reconciler& reconciler() const;
  const actors::Pool& pool() const { return reconciler().pool(); }
  const actors::Host& seen(Name host) const { return pool().hosts.at({host}); }
  const actors::Copy& copy(Name vm, Name host) const {
    return pool().inventory.at(vm_id(vm)).on({host});
  }
  actors::HostState state(Name host) const { return seen(host).actor.state(); }
  actors::VmState vm_state(Name vm) const {
    return pool().vms.contains(vm_id(vm)) ? actor(vm).state() : actors::VmState::gone;
  }
  /// The VM rests on a warehouse node.
  bool parked(Name vm) const { return rests(vm) && actor(vm).host().text.starts_with("wh"); }
  /// The VM rests on a server node.
  bool out(Name vm) const { return rests(vm) && !parked(vm); }
  /// The same, and its hold is over.
  bool active(Name vm) const { return out(vm) && actor(vm).free_at() <= now(); }
  bool leaves(Name vm) const {
    return vm_state(vm) == actors::VmState::waiting || vm_state(vm) == actors::VmState::moving;
  }

  // What the controller has done, by its journal.
  const std::vector<actors::Change>& changes() const { return done().changes; }
  std::vector<actors::Change> changes(Name id) const;
  /// The changes of state of a VM or a host, as "running>waiting".
  std::vector<std::string> path(Name id) const;
  std::int64_t count(Name id, actors::ReasonCode code) const;
  template <class T>
  std::vector<T> effects() const {
    std::vector<T> found;
    for (const actors::Effect& effect : done().effects)
      if (const T* one = std::get_if<T>(&effect)) found.push_back(*one);
    return found;
  }
  template <class T>
  std::vector<T> effects(Name host) const {
    std::vector<T> found = effects<T>();
    std::erase_if(found, [&](const T& effect) { return effect.host.text != host; });
    return found;
  }
  auto migrations() const { return effects<actors::effect::Migrate>(); }
  auto commands(Name host) const { return effects<actors::effect::SendCommand>(host); }
  auto wakes(Name host) const { return effects<actors::effect::WakeHost>(host).size(); }
  auto saved_record(Name host) const {
    return effects<actors::effect::SaveRecord>(host).back().record;
  }
  actors::Copy saved_copy(Name vm, Name host) const {
    actors::Inventory next;
    next.load({host}, saved_record(host).copies);
    return next.at(vm_id(vm)).on({host});
  }
  auto acts(actors::ports::DomainAct act) const {
    return std::ranges::count(effects<actors::effect::Act>(), act, &actors::effect::Act::act);
  }
  std::size_t cloud_hosts_journaled() const;
  /// Runs until the next snapshot, and replays the journal of this controller.
  void check_replays();

 private:
  struct Run;
  const actors::Turn& done() const;
  const actors::VmActor& actor(Name vm) const { return pool().vms.at(vm_id(vm)).actor; }
  bool rests(Name vm) const { return vm_state(vm) == actors::VmState::running; }

  std::unique_ptr<Run> run_;
};
