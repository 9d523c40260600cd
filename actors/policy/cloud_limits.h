// What a cloud demands of placements: its zones, its books, its groups, and room for its new VMs.
// In a pool without a cloud, nothing is demanded. Source: design.md §10.
#pragma once

#include "actors/policy/rules.h"

namespace actors {

/// Why the cloud would refuse this move. VMs that are about to leave `to` still count there.
std::optional<Reason> cloud_against(const Pool& pool, const VmId& vm, const Host& to,
                                    const Planned& planned);

/// True if the host has room for the largest new VM of its zone, beside the VMs that are coming.
bool has_headroom(const Pool& pool, const Host& host, const Planned& planned = {});

}  // namespace actors
