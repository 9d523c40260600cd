// Looks at libvirt's storage pools on this host's own disks.
#pragma once

#include "actors/ports/disks.h"
#include "tools/agent/prober.h"

namespace tools::agent {

struct LocalStorage {
  std::vector<std::string> volumes;  ///< for HostFacts::local_volumes
  actors::ports::DiskRoom room;
};

/// Blocks, but not on a mount that hangs.
LocalStorage local_storage(Prober& prober);

}  // namespace tools::agent
