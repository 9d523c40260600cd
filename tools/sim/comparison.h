// Compares the policies of `nemuri sim --policy all`.
#pragma once

#include "tools/sim/experiments/observer.h"

namespace tools::sim {

/// The figures of a policy; with several seeds, their medians.
struct Score {
  std::string policy;
  double kwh = 0, lost_cpu_s = 0, migrations = 0;
  bool beats_pack = false;  ///< in all three figures
};

/// One score for each policy, in the order of the rows. Ignores baselines.
std::vector<Score> scores_of(const std::vector<experiments::RunSummary>& rows);

/// An SVG that shows energy against lost CPU. `scores` must not be empty.
std::string chart_of(const std::string& title, std::vector<Score> scores);

}  // namespace tools::sim
