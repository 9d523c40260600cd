// Writes summary.json, and summarises several seeds.
#pragma once

#include <string>
#include <vector>

#include "tools/sim/experiments/observer.h"
#include "tools/sim/report/report.h"

namespace tools::sim {

inline constexpr double kMilli = 1'000.0;
inline constexpr double kJoulesPerKwh = 3.6e6;

/// The figures of a run. tests/scenarios/README.md explains their names.
report::Figures figures_of(const experiments::RunSummary& row);

/// {"runs":[{...}]}, with null for unknown figures.
std::string summary_json(const std::vector<experiments::RunSummary>& rows);

/// Adds saved_pct and eliminated_pct, if the rows contain the baselines of the same seed.
void compare_with_baselines(std::vector<experiments::RunSummary>& rows);

/// The paper's figures as rows.
std::vector<experiments::RunSummary> paper_rows(
    const std::vector<drivers::sim::PaperFigure>& paper);

/// The 10th, 50th and 90th percentile. None: there are no values.
std::optional<report::Spread> spread_of(std::vector<double> values);

}  // namespace tools::sim
