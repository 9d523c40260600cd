// Prints the results as a table, like Table IV of the paper.
#pragma once

#include <string>
#include <vector>

#include "tools/sim/experiments/observer.h"

namespace tools::sim {

/// A row for each kind of run. With several seeds: the median, and below it the range from 10 % to
/// 90 %. If the paper has figures, they are in another row.
std::string table_of(const std::vector<experiments::RunSummary>& rows,
                     const std::vector<drivers::sim::PaperFigure>& paper);

/// A row for each baseline and each policy. Marks the policies that beat `pack`.
std::string table_of_policies(const std::vector<experiments::RunSummary>& rows);

}  // namespace tools::sim
