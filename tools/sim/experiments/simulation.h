// Runs a scenario in virtual time: the real controller works on simulated hosts, and a checker
// checks it.
#pragma once

#include <memory>
#include <optional>
#include <string>

#include "actors/api/requests.h"
#include "actors/broker/broker.h"
#include "actors/commands/commands.h"
#include "actors/controller/controller.h"
#include "actors/ports/relay.h"
#include "reactor/virtual_loop.h"
#include "tools/sim/experiments/checked_ports.h"
#include "tools/sim/experiments/invariant_checker.h"
#include "tools/sim/experiments/recorder.h"
#include "tools/sim/experiments/workday.h"

namespace experiments {

namespace sim = drivers::sim;

/// Only `policies` can change the outcome of a run.
struct SimulationOptions {
  /// Keep the journal and the samples of the last hour in models().stream().
  bool journal = true;
  std::function<void(const std::string&)> tail{};  ///< each line of the tail, as JSON
  Observer* observer = nullptr;                    ///< must outlive the simulation
  actors::PolicyFactory policies = actors::make_policy;
  std::function<void(const actors::Change&)> changed{};  ///< each line of the tail
  bool definitions = false;  ///< keep the definitions for recover(); this costs time
};

class Simulation final : private actors::ports::HypervisorListener {
 public:
  explicit Simulation(const sim::Scenario& scenario, SimulationOptions options = {});

  void run_until(reactor::Instant end);
  /// Types `nemuri recover`, and confirms the plan after the time `reads`.
  void recover(const actors::api::Recover& request, reactor::Duration reads = {});
  /// Sends a request of `nemuri reboot`. Returns why it was refused; empty: it was not.
  std::string reboot(const actors::api::Reboot& request);
  /// Sends a command, as the command socket does. Errors: busy if no controller leads, and those of
  /// the command.
  template <class Request>
  actors::commands::Decision command(const Request& request) {
    if (!leads()) return reactor::Error{reactor::Errc::busy, "no controller leads"};
    auto decision = actors::commands::accept({loop_.now(), reconciler()}, request);
    if (decision.ok()) controller_->commands(decision.value().inputs);
    return decision;
  }
  /// Changes conf.yaml, and tells a controller that runs.
  void reload(actors::Settings settings);
  /// Changes conf.yaml, and restarts a controller that runs.
  void restart(actors::Settings settings);

  bool leads() const { return running_ && reconciler().leads(); }
  /// The number of the running controller, from 1. It is 0 while none runs.
  std::int64_t controller_number() const { return running_ ? starts_ : 0; }
  /// The core's side of the pool's libvirt socket. It needs a running controller with definitions.
  actors::Broker& broker() { return *broker_; }
  /// Null: the scenario has no `work_until`.
  const Workday* workday() const { return workday_.get(); }
  /// The controller's reconciler. After the controller was killed: its last state.
  const actors::Reconciler& reconciler() const { return controller_->reconciler(); }
  actors::Controller& controller() { return *controller_; }
  const reactor::Scheduler& loop() const { return loop_; }
  sim::Models& models() { return models_; }
  const InvariantChecker& checker() const { return checker_; }
  InvariantChecker& checker() { return checker_; }

 private:
  /// A controller that a standby has replaced, and that has not heard of it yet.
  struct OldLeader {
    std::unique_ptr<CheckedPorts> ports;
    std::unique_ptr<actors::Controller> controller;
    std::unique_ptr<actors::Broker> broker;
  };

  // Both controllers get the events of libvirt.
  void connected(const actors::HostId& host, actors::ports::HostDomains status) override;
  void disconnected(const actors::HostId& host, std::string why) override;
  void domain_event(actors::ports::EventReport domain_event) override;
  void stats(actors::ports::MigrationStats stats) override;

  void play_standby();
  void play_operator(reactor::Random random);
  void play_reboot(reactor::Random& random);
  void clear_up();
  void abort_long_migrations();
  void remove_incomplete_copy(const actors::VmId& vm);
  void start_controller();
  void read(const actors::Change& line);
  void kill_controller();
  void tick();
  void record();

  reactor::VirtualLoop loop_;
  actors::Settings settings_;
  const SimulationOptions options_;
  const reactor::Instant recover_until_, reboot_until_, operator_until_;
  const bool redis_forgets_;  ///< a fault empties it, so some migrations need an operator
  sim::Models models_;
  InvariantChecker checker_;
  std::optional<actors::ports::Definitions> definitions_;
  actors::ports::Relay relay_;
  std::unique_ptr<CheckedPorts> ports_;
  std::unique_ptr<actors::Controller> controller_;
  std::unique_ptr<actors::Broker> broker_;
  std::optional<OldLeader> old_;
  std::unique_ptr<Workday> workday_;
  std::int64_t starts_ = 0;
  bool running_ = false;
  std::optional<Recorder> recorder_;
  reactor::Instant next_record_{};
};

}  // namespace experiments
