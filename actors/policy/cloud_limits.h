// What a cloud demands of placements: its zones, its books, its groups, and room for its new VMs.
// In a pool without a cloud, nothing is demanded. Source: design.md §10.
#pragma once

#include "actors/policy/cluster_view.h"

namespace actors {

/// Why the cloud would refuse this move. VMs that are about to leave `to` still count there.
std::optional<Reason> cloud_against(const Pool& pool, const VmId& vm, const Host& to,
                                    const Planned& planned);

/// Adds those of the `spares` to `awake` that the zones need for their Headroom.
void add_headroom(const Pool& pool, const std::vector<const Host*>& spares,
                  std::set<const Host*>& awake);

/// False if the planned moves would use up the Headroom of this host's zone, so that an emptied
/// host would have to stay awake. If the zone lacks that room even now, a drain can only help.
bool leaves_headroom(ClusterView& cluster, const Host& host);

}  // namespace actors
