// What nemuri knows of the VMs that it last saw on a host. The inventory keeps such VMs while their
// host is silent, because they may still run. People must not take them for running VMs.
#pragma once

#include "actors/pool/pool.h"
#include "actors/ports/broker.h"

namespace actors {

ports::Reachability reachability_on(reactor::Instant now, const Pool& pool, const Host& host);

/// True if the host counts as asleep or waking, although nemuri has not emptied it. Most BMCs do
/// not tell S3 from off, so a dead host with S3 has these states while nemuri tries to wake it.
bool went_down_with_vms(const Host& host);

/// The state of a VM for people and their scripts: that of its actor, or `unreachable` or
/// `stopped`.
std::string_view shown_state(reactor::Instant now, const Pool& pool, const Vm& vm);

/// What has happened to a VM on a failed host, and what to type. Empty: its host answers.
std::string why_out_of_reach(reactor::Instant now, const Pool& pool, const Vm& vm);

}  // namespace actors
