// Runs a scenario once, with one migration mode or as a baseline without a controller.
#pragma once

#include "actors/policy/policy.h"
#include "drivers/sim/sim_store.h"
#include "tools/sim/experiments/observer.h"

namespace experiments {

namespace sim = drivers::sim;

/// What the caller wants in addition to the sums. Only `policies` can change the run.
struct RunOptions {
  /// Gets each journal entry when it is written. The stream still has its samples then. Empty:
  /// no journal. Baselines never have one.
  std::function<void(const sim::SimStore&, const actors::ports::JournalFields&)> on_entry;
  std::vector<Observer*> observers{};
  bool must_settle = false;  ///< if the pool has not settled at the end, add this to `broken`
  actors::PolicyFactory policies = actors::make_policy;  ///< must know the scenario's policy
};

struct Outcome {
  RunSummary summary;
  std::vector<std::string> broken;  ///< violations of design.md §8, with their times
};

/// Seed and policy come from the scenario, the migration mode from `kind`.
Outcome run(sim::Scenario scenario, sim::RunKind kind, const RunOptions& options = {});

/// Returns false for the two baselines.
constexpr bool has_controller(sim::RunKind kind) {
  return kind != sim::RunKind::none && kind != sim::RunKind::ideal;
}

/// The kind of run for a `migration.mode` of conf.yaml.
sim::RunKind kind_of(actors::ports::MigrationMode mode);

}  // namespace experiments
