// Simulates people and tools that use virsh on the VMs, besides the controller.
//
// libvirt refuses most commands while the VM migrates or its host does not answer. A refused
// command is tried again each second, for up to 30 s; its undo is tried without a limit. `Vm::wish`
// records whether the owner wants the VM to run, to be paused or to be off.
#pragma once

#include <map>
#include <optional>
#include <vector>

#include "drivers/sim/faults.h"
#include "drivers/sim/migrator.h"

namespace drivers::sim {

class SimOperator {
 public:
  SimOperator(reactor::Scheduler& loop, World& world, Migrator& migrator, const Faults& faults,
              std::vector<ManualAction> deeds);

  /// Call this once, before the loop runs.
  void start();
  /// Stops the VM on this host: its guest shuts down, or somebody destroys or saves it.
  void end(std::size_t vm, std::size_t host, actors::ports::ShutoffReason how);
  /// Resumes a broken postcopy by hand, again and again, until the migration is over.
  void repair(std::size_t vm);
  /// Types `virsh resume`. False: libvirt refuses that now.
  bool resume(std::size_t vm);
  /// True if somebody other than the controller migrates the VM.
  bool moves(std::size_t vm) const { return moving_.contains(vm); }
  /// True if somebody other than the controller migrates a VM to the host.
  bool moves_to(std::size_t host) const;

 private:
  /// A VM and the host on which it is when a deed is tried.
  struct Spot {
    std::size_t vm, host;
  };

  void attempt(const ManualAction& deed);
  void undo(const ManualAction& deed);
  bool act(const ManualAction& deed);
  bool act_back(const ManualAction& deed);
  bool migrate(const ManualAction& deed, Spot at);
  bool pause(Spot at);
  bool save(Spot at);
  bool destroy_source(Spot target);
  bool redefine(Spot at);
  bool end_unless_moving(Spot at, actors::ports::ShutoffReason how);
  bool begin(std::size_t vm);
  bool clear_remains(std::size_t vm);
  bool reaches(std::size_t host);
  std::optional<std::size_t> home(std::size_t vm) const;
  std::optional<std::size_t> remains(std::size_t vm) const;
  std::optional<std::size_t> defined_on(std::size_t vm) const;

  reactor::Scheduler& loop_;
  World& world_;
  Migrator& migrator_;
  const Faults& faults_;
  const std::vector<ManualAction> deeds_;
  std::map<std::size_t, std::size_t> moving_;  ///< by VM: the target of its migration
};

}  // namespace drivers::sim
