// Finds the VMs and settings that keep hosts awake in the shadow of a dry run.
#pragma once

#include "actors/pool/pool.h"

namespace experiments {

/// Returns a sentence for each limit, by a key that names its cause. `now` is on the clock of
/// `real`.
std::map<std::string, std::string> saving_limits(reactor::Instant now, const actors::Pool& real,
                                                 const actors::Pool& shadow);

}  // namespace experiments
