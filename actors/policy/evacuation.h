// Proposes moves for VMs that must leave their host: it is in maintenance, a rule forbids them
// there, or another VM has to start there. Hosts are woken for these VMs. Used with every policy.
#pragma once

#include "actors/policy/policy.h"

namespace actors {

std::vector<Proposal> evacuate(reactor::Instant now, const Pool& pool,
                               const std::vector<const Host*>& hosts);

}  // namespace actors
