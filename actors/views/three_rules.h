// Says where a VM or a host stands with the three rules of design.md §1: the hold, the return
// threshold and the admission ticket.
#pragma once

#include "actors/api/status.h"
#include "actors/pool/pool.h"

namespace actors {

/// One line for each rule. The VM must run.
std::vector<api::ExplanationLine> rules_of(reactor::Instant now, const Pool& pool, const VmId& id);
/// The host's tickets, and a line for each VM that has one or waits in its queue.
std::vector<api::ExplanationLine> rules_of(const Pool& pool, const Host& host);

}  // namespace actors
