// Finds out what a running VM uses on this host. Blocks, but not on a hung mount.
//
// A migration also moves the definition for the VM's next start, which libvirt does not check. So
// both definitions count.
#pragma once

#include <set>

#include "actors/ports/facts.h"
#include "tools/agent/pacemaker.h"
#include "tools/agent/prober.h"

namespace tools::agent {

struct Definitions {
  std::string running, next_start;       ///< domain XML
  std::vector<std::string> snapshots{};  ///< XML of its external snapshots
};

/// Attachments::disks of a VM with this definition. `probed` has its images, and may have more.
std::vector<std::string> exclusive_disks(const std::string& xml,
                                         const std::vector<ResourceStatus>& probed);

class Inspection {
 public:
  Inspection(Prober& prober, virConnectPtr libvirt) : prober_(prober), libvirt_(libvirt) {}

  /// The VM's entry in the host info. It probes only files and networks. None: the
  /// running definition is no domain XML with a name.
  std::optional<actors::ports::InventoryVm> summary(const Definitions& vm);
  /// The answer to a probe of the VM, without its id.
  actors::ports::ProbeResult all_of(const Definitions& vm);

 private:
  std::optional<std::string> why_unmovable(const Definitions& vm, const std::string& name);
  std::vector<Probed> probe(const Definitions& vm, const std::string& name,
                            bool (*wanted)(const Resource&), Content content);

  Prober& prober_;
  virConnectPtr libvirt_;
  Pacemaker pacemaker_{prober_};
};

}  // namespace tools::agent
