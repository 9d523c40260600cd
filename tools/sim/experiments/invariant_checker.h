// Checks the rules of design.md §8 during a simulation.
//
// The checker checks the requests of the controller. After each turn it also checks the simulated
// world itself, not what the reconciler knows about it. It checks only what has changed since the
// last turn, and collects all violations.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/reconciler/reconciler.h"
#include "drivers/sim/models.h"
#include "tools/sim/experiments/fence_checker.h"

namespace experiments {

namespace sim = drivers::sim;

/// What the pool has promised to the holder of an inhibitor (rule 11). It is about one VM, one
/// host, or else the whole pool.
struct Promise {
  std::optional<std::size_t> vm{}, host{};
  bool no_migration = true, no_sleep = false;
  bool allows_reboot = false;  ///< in spite of `no_sleep`
};

class InvariantChecker final : private sim::WorldListener {
 public:
  InvariantChecker(const reactor::Scheduler& loop, sim::Models& models,
                   const actors::Settings& settings);

  // Call these before the controller's request reaches the models.
  void check_migrate(const actors::ports::MigrateCall& call);
  void check_act(const actors::HostId& host, const actors::VmId& vm, actors::ports::DomainAct act);
  void check_power_off(const actors::HostId& host);
  void check_agent_command(const actors::HostId& host, const actors::ports::AgentCommand& command);

  // The operator has asked for this, so it breaks no rule.
  void expect_start(std::size_t vm) { to_boot_.insert(vm); }
  void expect_stop(std::size_t vm) { to_stop_.insert(vm); }
  void expect_move(std::size_t vm) { ended_.erase(vm); }
  /// The promises that hold now, by the name of their inhibitor.
  std::map<std::string, Promise>& promises() { return promises_; }

  /// Call this with each line of the tail.
  void read(const actors::Change& line);

  /// Call this when a controller starts. It does not know of earlier migrations, so it may move
  /// their VMs without waiting for the hold time.
  void controller_starts();

  /// Call this after each turn.
  void check(const actors::Reconciler& reconciler);

  const std::vector<std::string>& broken() const { return broken_; }
  std::int64_t migrations() const { return migrations_; }
  std::int64_t suspends() const { return suspends_; }

 private:
  void happened(std::size_t host, std::size_t vm, actors::ports::DomainEvent domain_event) override;
  void power_changed(std::size_t host) override;
  void note_stop(std::size_t host, std::size_t vm);
  void hear_of_stops();
  void forget_end(std::size_t vm);
  void check_promises(const actors::ports::MigrateCall& call);
  void check_second_copy(std::size_t host, std::size_t vm);
  void check_abort(const actors::HostId& source, const actors::VmId& vm);
  void broke(const std::string& rule, const std::string& who);
  bool in_use(std::size_t host) const;
  bool just_begun(std::size_t host) const;
  void note_repair(const std::optional<actors::Repair>& repair);
  void check_host(std::size_t host);
  void check_vm(std::size_t vm);
  void check_ticket(const actors::Pool& pool, const actors::VmId& vm);

  const reactor::Scheduler& loop_;
  sim::Models& models_;
  const actors::Settings settings_;
  FenceChecker fences_;
  std::map<std::string, Promise> promises_;
  std::set<std::size_t> followed_;                    ///< VMs whose migrations this controller knew
  std::map<std::size_t, reactor::Instant> ended_;     ///< by VM: the end of its last migration
  std::map<std::size_t, reactor::Instant> switched_;  ///< by VM: its last switch to postcopy
  std::map<std::size_t, reactor::Instant> stopped_;   ///< by VM: when its owner ended it
  std::set<std::size_t> unheard_;  ///< VMs stopped while migrating, on an unreachable host
  std::set<std::size_t> hosts_changed_, vms_changed_;
  std::vector<actors::VmId> leaving_;  ///< VMs that began to wait or to move in this turn
  std::map<actors::HostId, std::set<actors::VmId>> tickets_;  ///< some may be returned by now
  actors::VmId in_repair_{};              ///< the operator has named it in `nemuri recover`
  std::optional<actors::VmId> given_up_;  ///< the operator lets the repair drop its memory
  std::set<std::size_t> to_boot_;         ///< the operator has confirmed their start
  std::set<std::size_t> to_stop_;         ///< the operator has asked for their stop
  std::vector<std::string> broken_;
  std::int64_t migrations_ = 0, suspends_ = 0;
};

}  // namespace experiments
