// Writes a scenario as files that read_scenario() reads. It writes what a copy of a real pool has:
// no faults, deeds, switches or random loads.
#pragma once

#include "drivers/sim/scenario.h"

namespace drivers::sim {

struct ScenarioFiles {
  static constexpr const char* kLoadsName = "loads.csv";
  std::string yaml{};
  std::string loads{};  ///< the file kLoadsName beside it; empty: no VM has a trace
};

/// All traces must have the same step and length. A VM's name is changed where a scenario does not
/// allow its characters. `comment` stands at the top, and is one line.
ScenarioFiles write_scenario(Scenario scenario, const std::string& comment);

}  // namespace drivers::sim
