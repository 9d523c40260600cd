#include "tools/sim/experiments/experiment.h"

#include <algorithm>
#include <utility>

#include "reactor/invariant.h"
#include "tools/sim/experiments/baselines.h"
#include "tools/sim/experiments/chaos.h"
#include "tools/sim/experiments/run_totals.h"
#include "tools/sim/experiments/simulation.h"

namespace experiments {

using namespace drivers::sim;

using actors::ports::MigrationMode;

namespace {

/// Passes everything on to several observers.
class All final : public Observer {
 public:
  explicit All(std::vector<Observer*> observers) : observers_(std::move(observers)) {}
  void second_over(const Second& second) override {
    for (Observer* each : observers_)
      each->second_over(second);
  }
  void migration_over(const MigrationRecord& migration) override {
    for (Observer* each : observers_)
      each->migration_over(migration);
  }

 private:
  const std::vector<Observer*> observers_;
};

MigrationMode mode_of(RunKind kind) {
  switch (kind) {
    case RunKind::precopy: return MigrationMode::precopy;
    case RunKind::postcopy: return MigrationMode::postcopy;
    case RunKind::automatic: return MigrationMode::automatic;
    case RunKind::none:
    case RunKind::ideal: break;
  }
  INVARIANT(false);
}

std::vector<std::string> run_controller(const Scenario& scenario, const RunOptions& options,
                                        Observer& observer) {
  Simulation simulation{scenario,
                        {.journal = options.on_entry != nullptr,
                         .observer = &observer,
                         .policies = options.policies}};
  SimStore& stream = simulation.models().store();
  if (options.on_entry)
    stream.read_by([&](const auto&, const auto& entry) { options.on_entry(stream, entry); });
  // Only a fault delays an entry, or makes a controller read samples again.
  if (options.on_entry && scenario.faults.empty()) stream.keep_stats(Duration{1'000});
  std::vector<std::string> restless;
  if (options.must_settle) restless = come_to_rest(simulation, scenario);
  simulation.run_until(Instant{scenario.length});
  std::vector<std::string> broken = simulation.checker().broken();
  std::ranges::copy(restless, std::back_inserter(broken));
  return broken;
}

std::vector<std::string> run_any(Scenario& scenario, RunKind kind, const RunOptions& options,
                                 Observer& observer) {
  if (kind == RunKind::none) return run_none(scenario, observer), std::vector<std::string>{};
  if (kind == RunKind::ideal) return run_ideal(scenario, observer), std::vector<std::string>{};
  scenario.settings.migration.mode = mode_of(kind);
  return run_controller(scenario, options, observer);
}

}  // namespace

Outcome run(Scenario scenario, RunKind kind, const RunOptions& options) {
  RunTotals totals;
  std::vector<Observer*> observers = options.observers;
  observers.push_back(&totals);
  All observer{std::move(observers)};
  std::vector<std::string> broken = run_any(scenario, kind, options, observer);
  Outcome out{totals.summary(), std::move(broken)};
  out.summary.seed = scenario.seed;
  out.summary.kind = kind;
  if (has_controller(kind)) out.summary.policy = scenario.settings.policy;
  return out;
}

RunKind kind_of(MigrationMode mode) {
  switch (mode) {
    case MigrationMode::precopy: return RunKind::precopy;
    case MigrationMode::postcopy: return RunKind::postcopy;
    case MigrationMode::automatic: return RunKind::automatic;
  }
  INVARIANT(false);
}

}  // namespace experiments
