// Which hosts can take a VM now, for all policies.
#pragma once

#include "actors/policy/policy.h"
#include "actors/policy/rulebook.h"

namespace actors {

/// How soon VMs can move there. Lower is sooner: awake, waking, asleep, falling asleep. None: the
/// host cannot be used.
std::optional<int> wait_for(const Host& host);

/// Why the VM cannot move to this host now; none: it can.
std::optional<Reason> why_not(const Pool& pool, const Rulebook& rules, const Host& target,
                              const VmId& vm, Partners partners = Partners::stay,
                              const Planned& planned = {});

/// Calls off the moves of VMs that wait for a host to wake, if their overload has ended.
std::vector<Proposal> needless_moves(const Pool& pool);

/// From when it is worth the energy to empty this host. Nobody knows how long it will sleep, so we
/// expect the load to last as long again as its VMs have been there.
reactor::Instant drain_pays_at(const Pool& pool, const Host& host);

/// Computed from the settings and the host's capacity.
DeskLimits desk_limits(const Pool& pool, const Host& host);

}  // namespace actors
