// Watches hosts that have no agent, through read-only connections to their libvirt.
#pragma once

#include "drivers/libvirt/look.h"
#include "tools/sim/plan/load_record.h"

namespace tools::cli {

struct WatchedHost {
  std::string uri{};
  std::optional<drivers::libvirt::SeenMachine> machine{};  ///< none: it has never answered
  std::string fault{};                                     ///< why its last look has failed
  actors::ports::HostCapabilities capabilities{};
  std::vector<drivers::libvirt::SeenVm> vms{};  ///< at its last look
  std::map<actors::VmId, actors::ports::VmRequirements> requirements{};
  std::map<actors::VmId, std::vector<actors::ports::Resource>> resources{};
  std::map<actors::CpuId, actors::ports::CpuVerdict> fits{};
  drivers::libvirt::SeenObjects objects{};
};

struct Survey {
  std::vector<WatchedHost> hosts{};                         ///< in the order of their URIs
  std::map<actors::CpuId, actors::ports::GuestCpu> cpus{};  ///< of the VMs
  std::string common_model{};  ///< a CPU model that all hosts can run; empty: none is known
  planning::LoadRecord loads;
  bool was_interrupted = false;
};

/// Returns after this time, or after Ctrl-C. With a time of 0, it only reads the hosts and their
/// VMs. Shows its progress on stderr.
Survey watch_hosts(const std::vector<std::string>& uris, reactor::Duration time);

}  // namespace tools::cli
