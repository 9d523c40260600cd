// Which hosts can take a VM now, for all policies.
#pragma once

#include "actors/policy/policy.h"
#include "actors/policy/rules.h"

namespace actors {

/// Ranks the host by how soon it can take VMs; 0: it is awake. Times count in coarse steps, so that
/// small differences do not matter. Within a step the order is: waking, asleep, falling asleep.
/// Sleeping hosts whose wakes often fail come last. None: the host cannot be used.
std::optional<int> wait_for(const Host& host);

/// Why the VM cannot move to this host now; none: it can.
std::optional<Reason> why_not(const Pool& pool, const Host& target, const VmId& vm,
                              Partners partners = Partners::stay, const Planned& planned = {});

/// The VMs in this state that want to leave a host of the scope.
std::set<VmId> leaving(const Pool& pool, const Scope& scope, VmState state);

/// Calls off the moves of VMs that wait for a wake or a slot, if the load of their own host has
/// fallen below the limit.
std::vector<Proposal> needless_moves(const Pool& pool, const Scope& scope, std::int64_t limit_pct);

/// The earliest time at which it saves energy to empty this host. We estimate the length of its
/// sleep as the time since its last VM arrived.
reactor::Instant drain_pays_at(const Pool& pool, const Host& host);

/// The limits for the host's admission, from the settings and the host's capacity.
AdmissionLimits admission_limits(const Pool& pool, const Host& host);

}  // namespace actors
