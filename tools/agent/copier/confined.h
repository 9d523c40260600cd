// Runs the part of the copier that talks to the network. It gets a process of its own, without
// root and without any path. So it can use only the disks that were opened for it.
#pragma once

#include <functional>

#include "tools/agent/copier/block_sync.h"

namespace tools::copier {

/// Returns when `work` has ended, and throws what it has thrown. Calls `watch` twice a second, in
/// this process. The work is killed if `watch` throws, or if whoever has given the order hangs up.
void run_confined(const std::function<void(Counters&)>& work,
                  const std::function<void(const actors::ports::DiskProgress&)>& watch);

}  // namespace tools::copier
