// The moves that only memory causes. Source: design.md §13.
#pragma once

#include "actors/policy/policy.h"

namespace actors {

/// Moves VMs away from the hosts of the scope, which are short of memory. For every policy.
Plan relieve_memory(ClusterView& cluster);

/// True if a host has balloons, although the hosts in use together have room for all guests.
bool could_end_balloons(ClusterView& cluster);
/// Moves VMs from hosts with balloons to hosts in use that need none.
void spread_memory(ClusterView& cluster);

}  // namespace actors
