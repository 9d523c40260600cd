// Runs a scenario many times, several at once. The results have the order of the plan.
#pragma once

#include <functional>
#include <optional>

#include "tools/sim/experiments/experiment.h"
#include "tools/sim/report/report.h"
#include "tools/sim/result_folder.h"

namespace tools::sim {

struct PlannedRun {
  std::int64_t seed = 0;
  drivers::sim::RunKind kind{};
  bool asked = true;      ///< false: a baseline, for comparison only
  bool pictured = false;  ///< record this run for the charts of the report
  std::string repeat;     ///< the command that repeats this run
  std::string policy{};   ///< empty: the scenario's
};

struct Plan {
  drivers::sim::Scenario scenario;  ///< of the first run
  std::function<drivers::sim::Scenario(std::int64_t seed)> of_seed;
  bool must_settle = false;  ///< chaos: at the end, the pool must come to rest
  bool compares = false;     ///< --policy all: single runs write no files
  std::vector<PlannedRun> runs;
  int at_once = 1;
  std::string command;  ///< the command that repeats everything
  std::optional<ResultFolder> out;
  bool journal = false;            ///< write journal.ndjson to `out`
  std::vector<std::string> notes;  ///< what is left out, and why
};

struct RunResult {
  experiments::RunSummary summary;
  std::vector<std::string> broken;             ///< rules that were broken (design.md §8)
  std::string failure;                         ///< why its files or its planner failed
  std::optional<report::Recording> recording;  ///< only if PlannedRun::pictured
};

/// Returns one result for each run.
std::vector<RunResult> carry_out(const Plan& plan);

}  // namespace tools::sim
