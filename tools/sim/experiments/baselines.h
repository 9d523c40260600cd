// Two runs without a controller, to compare a controller with. They have the same loads and the
// same power model, and the network switches are on. They do not depend on the policy.
//
// `none` (no consolidation): all hosts of the scenario are awake, and no VM moves.
// `ideal`: each second, the hosts use the least power that the load allows (power_floor.h).
//
// `baseline: paper` gives those of paper §IV-C, Table IV and footnote 1 instead. `none`: every VM
// has its own host (a server node, if the scenario has any), and there are no other hosts. `ideal`:
// each second, all VMs are packed again by First Fit, and hosts without VMs sleep.
#pragma once

#include "tools/sim/experiments/observer.h"

namespace experiments {

namespace sim = drivers::sim;

void run_none(const sim::Scenario& scenario, Observer& observer);
void run_ideal(const sim::Scenario& scenario, Observer& observer);

}  // namespace experiments
