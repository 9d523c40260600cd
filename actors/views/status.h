// The answer to `nemuri status`: where each VM is, the load of hosts and VMs, and what each waits
// for.
#pragma once

#include "actors/director/director.h"

namespace actors {

/// Returns the status of the pool. Times are ages in ms.
/// {"type":"status","pool":..,"hosts":[..],"vms":[..],"shut_off":[..],"migrations":[..]}
Json status_of(reactor::Instant now, const Director& director);

/// True if `word` is the name or UUID of this entry (a VM or a host) of the status.
bool is_called(const Json& entry, const std::string& word);

/// Returns why something waits, as JSON: {"code":..,"why":..,"clears_in_ms":..}
Json wait_of(reactor::Instant now, const Reason& reason);

}  // namespace actors
