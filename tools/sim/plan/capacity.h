// Answers whether the VMs fit: after the loss of a host, without some hosts, and with more VMs. It
// places them with the controller's own filters and ledgers. All hosts count, also those that
// sleep.
#pragma once

#include "tools/sim/plan/picture.h"

namespace planning {

/// What happens to the VMs of a host that fails, or leaves the pool.
struct Loss {
  struct Stranded {
    std::string vm, why;
  };
  std::vector<actors::HostId> hosts{};
  std::vector<Stranded> stranded{};  ///< the VMs that find no other host
  bool is_tight = false;             ///< the VMs fit at best if the largest ones go first
  /// If VMs that can run only on these other hosts lack the most CPU, the next two are about them.
  std::vector<actors::HostId> confined_to{};
  actors::Mcores peak_load{};     ///< of the VMs
  actors::Mcores admitted_cpu{};  ///< of the other hosts

  actors::Mcores lacks_cpu() const { return std::max(peak_load - admitted_cpu, actors::Mcores{}); }
  bool is_survived() const { return stranded.empty() && peak_load <= admitted_cpu; }
};

/// The losses of one host that the pool does not survive. The VMs of that host start again.
std::vector<Loss> fatal_losses(const Picture& picture);

/// Lets the VMs of these hosts migrate. If none is stranded, the hosts are removed from the
/// picture.
Loss retire(Picture& picture, const std::vector<actors::HostId>& hosts);

struct NewVm {
  std::int64_t vcpus = 1;
  actors::Kib memory{};
  std::optional<sim::VmModel> example{};  ///< a VM of the picture, whose rules it gets
};

struct Room {
  static constexpr std::int64_t kMaxVms = 10'000;
  std::int64_t by_memory = 0;    ///< VMs that the memory and the rules admit
  std::int64_t by_cpu = 0;       ///< VMs that would get their CPU at the peak load
  actors::Mcores cpu_of_each{};  ///< as much for each vCPU as the present VMs use then
  /// How many new VMs fit if the pool must survive the loss of any host. None: it would not survive
  /// such a loss even without new VMs.
  std::optional<std::int64_t> with_spare{};

  std::int64_t vms() const { return std::min(by_memory, by_cpu); }
};
Room room_for(const Picture& picture, const NewVm& vm);

}  // namespace planning
