// The CPU that the VMs need at their highest load, on the hosts that can run them. The policy
// spreads the load, so the sum of these hosts counts.
#pragma once

#include "tools/sim/plan/picture.h"

namespace planning {

struct CpuNeed {
  std::set<actors::HostId> hosts{};
  actors::Mcores peak{};  ///< of all VMs that can run on no other host
};

/// One need for the whole pool, which is the first, and one for each set of hosts to which barriers
/// confine a VM.
std::vector<CpuNeed> cpu_needs_of(const Picture& picture);

/// Bars each VM from the hosts that have too few cores even for its load alone.
void bar_small_hosts(Picture& picture);

}  // namespace planning
