// Reads the network and disk counters of the host and its VMs, and computes rates from them.
// Source: paper §III-B.1.
#pragma once

#include <libvirt/libvirt.h>

#include <map>
#include <string>

#include "actors/ports/facts.h"

namespace tools::agent {

/// The counters of one host or VM at one moment.
struct IoCounters {
  reactor::Duration t{};                             ///< BOOTTIME
  std::map<std::string, actors::ports::Io> devices;  ///< total bytes, not rates
};

/// Reads only the lowest devices in `sys`, so that no byte counts twice.
IoCounters read_host_io(const std::string& sys);

/// `record` has the statistics of the VM's interfaces. Leaves out the disks of a VM that is paused,
/// migrates, or has a busy monitor. Can still block if a monitor begins to hang.
IoCounters read_vm_io(const virDomainStatsRecord& record);

/// Bytes per second between the last two readings. A device counts only if both readings have it.
/// A counter that went back counts as 0. Pure.
class IoRate {
 public:
  void add(IoCounters now);
  /// A rate lasts three times as long as it took to measure. After that, this returns zeros.
  actors::ports::Io at(reactor::Duration t) const {
    return t < until_ ? rate_ : actors::ports::Io{};
  }

 private:
  IoCounters last_;
  reactor::Duration until_{};
  actors::ports::Io rate_;
};

}  // namespace tools::agent
