// Finds out what a running VM uses on this host. Blocks, but not on a hung mount.
//
// A migration also moves the definition for the VM's next start, which libvirt does not check. So
// both definitions count.
#pragma once

#include <set>

#include "actors/ports/facts.h"
#include "tools/agent/prober.h"

namespace tools::agent {

struct Definitions {
  std::string running, next_start;       ///< domain XML
  std::vector<std::string> snapshots{};  ///< XML of its external snapshots
};

/// Make one for each round of questions, because it lists the host's connections only once.
class Inspection {
 public:
  Inspection(Prober& prober, virConnectPtr libvirt);

  /// The VM's entry in the host info. It probes only files and networks. None: the
  /// running definition is no domain XML with a name.
  std::optional<actors::ports::InventoryVm> summary(const Definitions& vm);
  /// The answer to a probe of the VM, without its id.
  actors::ports::ProbeResult all_of(const Definitions& vm);

 private:
  std::vector<ResourceStatus> probe(const Definitions& vm, const std::string& name,
                                    bool (*wanted)(const Resource&), Content content);
  bool has_open_console(const std::string& xml) const;

  Prober& prober_;
  virConnectPtr libvirt_;
  std::set<std::int64_t> connected_ports_;
  std::set<std::string> connected_sockets_;
};

}  // namespace tools::agent
