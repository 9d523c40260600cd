// What keeps a real VM from some hosts. Simulated hosts are all compatible, so a copy of the pool
// needs a rule for each such VM.
#pragma once

#include "actors/pool/pool.h"

namespace experiments {

/// The kinds of causes, by what an operator would have to change.
enum class Tie {
  host_cpu,       ///< the VM has its host's own CPU; it could still start on other hosts
  cpu_model,      ///< other hosts lack features of its CPU model
  local_disk,     ///< a disk is not on shared storage
  local_network,  ///< a network does not lead to the LAN
  device,         ///< a device of its host, or another setting that cannot migrate
  software,       ///< other hosts lack its machine type or its kind of QEMU
  left_alone,     ///< an operator has excluded it, or inhibits it without an end
  other           ///< nothing that an operator could change at the VM, such as another CPU vendor
};

struct Barrier {
  Tie tie = Tie::other;
  std::string why{};      ///< for people; about one of the hosts
  bool bars_all = false;  ///< also hosts that the pool does not have yet
  std::set<actors::HostId> hosts{};

  bool bars(const actors::HostId& host) const { return bars_all || hosts.contains(host); }
};
using Barriers = std::vector<Barrier>;

bool is_barred(const Barriers& barriers, const actors::HostId& host);

/// What the preflight has against moves of the VM to these hosts.
Barriers barriers_of(const actors::Pool& real, const actors::VmId& id,
                     const std::vector<const actors::Host*>& hosts);

/// Makes rules that keep VMs on the hosts that can run them. VMs with the same hosts share one.
class BarrierRules {
 public:
  /// The label by which a VM on `home` gets its rule. None: no host is barred.
  std::optional<std::string> label_for(const Barriers& barriers, const actors::HostId& home,
                                       const std::vector<actors::HostId>& hosts);
  const std::vector<actors::VmRule>& all() const { return rules_; }

 private:
  std::vector<actors::VmRule> rules_;
};

}  // namespace experiments
