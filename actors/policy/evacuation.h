// For any policy: VMs that must leave their host, because it is in maintenance, a rule forbids it,
// or another VM has to start there. Hosts are woken for them.
#pragma once

#include "actors/policy/policy.h"

namespace actors {

std::vector<Proposal> evacuate(reactor::Instant now, const Pool& pool,
                               const std::vector<const Host*>& hosts);

}  // namespace actors
