// The moves that only memory causes. Source: design.md §13.
#pragma once

#include "actors/policy/policy.h"

namespace actors {

/// Moves VMs away from the hosts of the scope, which are short of memory. For every policy.
Plan relieve_memory(ClusterView& cluster);

/// True if a host needs its swap, although the hosts in use together have RAM for all guests.
bool could_end_swapping(ClusterView& cluster);
/// Moves VMs from hosts that need their swap to hosts in use that have RAM for them.
void spread_memory(ClusterView& cluster);

}  // namespace actors
