// Chaos: runs a pool with random faults. Then the faults stop, and the pool must return to a normal
// state. This shows that no combination of faults leaves the pool stuck (design.md §8, §9).
//
// The pool and its load are random, too: 3 to 20 hosts for five simulated minutes, with faults in
// the first three. Or a given scenario runs with faults for its whole length, and some time without
// faults is added. The same seed gives the same run on every machine.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "drivers/sim/scenario.h"

namespace experiments {

namespace sim = drivers::sim;

class Simulation;

/// `rate`: average number of faults per minute in the whole pool. chaos_scenario() also adds deeds
/// (virsh commands of other users), at a quarter of this rate.
struct ChaosSeed {
  std::int64_t seed = 1;
  std::int64_t rate = 12;
};

sim::Scenario chaos_scenario(ChaosSeed seed);
/// Adds random faults to the scenario. After the scenario's original length, no fault is active and
/// the loads no longer change. The scenario is made longer, so that the pool can settle: by the sum
/// of the time limits and pauses in its settings.
sim::Scenario with_chaos(sim::Scenario scenario, ChaosSeed seed);
/// Runs the simulation and returns the problems that never go away. A single check is not enough,
/// because a migration may run at any moment. So the pool is checked each second, from 40 s before
/// the scenario's end (earlier if a precopy can take longer) until 8 min after it. Returns as soon
/// as every problem was absent in at least one check.
std::vector<std::string> come_to_rest(Simulation& run, const sim::Scenario& scenario);

}  // namespace experiments
