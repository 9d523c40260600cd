// nemuri sim: simulates a scenario once or many times, prints a table and writes files.
#pragma once

#include "tools/sim/options.h"

namespace tools::sim {

/// Returns the exit code: 0 all is well, 1 a rule was broken or a file could not be written, 2
/// wrong options or scenario.
int simulate(const SimOptions& options);

}  // namespace tools::sim
