// The empty hosts that `power.failover_hosts` keeps awake. The VMs must still fit after the fullest
// hosts have failed. Pure.
#pragma once

#include "actors/policy/cluster_view.h"

namespace actors {

/// As few of `candidates` as will do, and of such sets the one that comes first. If none will do:
/// all.
std::vector<const HostView*> failover_spares(ClusterView& cluster,
                                             std::vector<const HostView*> candidates);
/// How many usable hosts must be awake: those with VMs, and the spares.
std::int64_t hosts_needed(ClusterView& cluster);
/// True if the VMs of the failed hosts would not fit, even with all usable hosts awake.
bool lacks_spare(reactor::Instant now, const Pool& pool);

}  // namespace actors
