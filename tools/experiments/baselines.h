// Two runs without a controller, to compare a controller with. They have the same loads and the
// same power model. Source: paper §IV-C, Table IV, footnote 1.
//
// `none` (no consolidation): no VM moves and no host sleeps. Every VM has its own host (a server
// node, if the scenario has any), and there are no other hosts. Exception: with `pack` and more VMs
// than hosts, the run uses the hosts of the scenario.
//
// `ideal`: each second, all VMs are packed again by First Fit, by their wanted CPU and their
// memory. Moves take no time. Hosts without VMs draw the power of a sleeping host.
//
// In both runs, the network switches are on.
#pragma once

#include "tools/experiments/books.h"

namespace experiments {

namespace sim = drivers::sim;

void run_none(const sim::Scenario& scenario, Audience& audience);
void run_ideal(const sim::Scenario& scenario, Audience& audience);

/// The scenario of `none`, with one host for each VM.
sim::Scenario each_on_its_own(const sim::Scenario& scenario);

}  // namespace experiments
