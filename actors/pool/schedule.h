// The inhibitors that `schedule` in conf.yaml demands at a moment. Pure. Source: design.md §11.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

/// At most one for the pool, and one for each running VM.
std::map<InhibitorId, Inhibitor> scheduled_inhibitors(reactor::Instant now, const Pool& pool);

}  // namespace actors
