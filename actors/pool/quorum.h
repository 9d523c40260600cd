// Pure questions about the evidence that `host.on_failure` needs: the votes of the other hosts, the
// witnesses, and the owner of a BMC. Source: design.md §15.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

/// True if VMs ran on the host when it last answered, and it does not count as dead yet.
bool had_vms(const Host& host);

/// The votes of all hosts but this one.
Votes votes_on(const Pool& pool, const Host& host);

/// The witnesses that the host has named, without those that are hosts of the pool.
std::vector<ports::Witness> witnesses_of(const Pool& pool, const Host& host);

/// The other host whose UUID this BMC reports. Null: there is none.
const Host* other_owner(const Pool& pool, const Host& host, const ports::BmcIdentity& bmc);

/// Why `host.on_failure` can never act for this host, as it is set up. Empty: it can.
std::string why_no_failover(const Pool& pool, const Host& host);

/// Why `host.on_failure` would not do all its work if this host failed now, and what to do about
/// that. Of a host that has failed, why its VMs have not started elsewhere. Empty: nothing is known
/// to be in the way.
std::string why_not_covered(reactor::Instant now, const Pool& pool, const Host& host);

}  // namespace actors
