// Lists the volumes that only this host has. The controller keeps the list while the host sleeps,
// so that the pool's libvirt socket never tells a client that such a volume was deleted.
#pragma once

#include "tools/agent/prober.h"

namespace tools::agent {

/// See HostFacts::local_volumes. Blocks, but not on a hung mount.
std::vector<std::string> local_volumes(Prober& prober);

}  // namespace tools::agent
