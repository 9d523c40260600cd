// Proposes moves for VMs that must leave their host: it is in maintenance, a rule forbids them
// there, or another VM has to start there. Hosts are woken for these VMs. Used with every policy.
#pragma once

#include "actors/policy/policy.h"

namespace actors {

Plan evacuate(ClusterView& cluster);

/// Calls off the queued moves of a drain if another VM can no longer leave the host, for example
/// because its owner has paused it.
std::vector<Stay> useless_drains(const ClusterView& cluster);

}  // namespace actors
