// Builds the simulated hosts, VMs, agents and Redis from a scenario, and offers them as ports.
//
// The models use reactor::Scheduler, so they run in virtual time (simulations, tests) or in real
// time (to watch them). The caller creates a controller on these ports, calls start(), and calls
// the controller's tick() and end_turn().
#pragma once

#include <functional>

#include "drivers/sim/sim_agents.h"
#include "drivers/sim/sim_hypervisor.h"
#include "drivers/sim/sim_meter.h"
#include "drivers/sim/sim_operator.h"
#include "drivers/sim/sim_wake.h"

namespace drivers::sim {

class Models {
 public:
  Models(reactor::Scheduler& loop, const Scenario& scenario)
      : Models(loop, scenario, scenario.wall, nullptr) {}
  /// `wall`: the wall clock at the loop's time zero. The agents write to `outlet`, or to stream()
  /// if `outlet` is null.
  Models(reactor::Scheduler& loop, const Scenario& scenario, Duration wall, AgentOutlet* outlet);

  /// Call this once, before the loop runs. Call stream().tell() at each start of a controller.
  void start(actors::ports::HypervisorListener& domains);
  /// `kill` is called when the fault `controller_killed` begins, and `start` when it ends.
  void on_controller(std::function<void()> kill, std::function<void()> start);
  /// For tests: a fault that is not in the scenario begins now, and lasts until mend().
  void fail(FaultKind kind, const HostId& host, Duration by);
  void mend(FaultKind kind, const HostId& host);

  SimHypervisor& hypervisor() { return hypervisor_; }
  SimWake& wake() { return wake_; }
  actors::ports::AgentCommands& commands() { return agents_; }
  SimAgents& agents() { return agents_; }
  actors::ports::Meter& meter() { return meter_; }
  SimStore& store() { return stream_; }
  const SimStore& store() const { return stream_; }
  const World& world() const { return world_; }
  World& world() { return world_; }
  const Migrator& migrator() const { return migrator_; }
  Migrator& migrator() { return migrator_; }
  SimOperator& hands() { return hands_; }
  const Faults& faults() const { return faults_; }

 private:
  void begins(const Fault& fault);
  void ends(const Fault& fault);
  void shut_one_down(std::size_t host);
  void faults_changed();
  void hold(std::size_t host);
  Migrator::Notices who_notices(const actors::HostId& host) const;

  reactor::Scheduler& loop_;
  Faults faults_;
  std::function<void()> kill_controller_, start_controller_;
  World world_;
  Migrator migrator_;
  SimOperator hands_;
  SimStore stream_;
  SimHypervisor hypervisor_;
  SimWake wake_;
  SimAgents agents_;
  SimMeter meter_;
};

}  // namespace drivers::sim
