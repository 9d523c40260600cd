// Reads the network and disk counters of the host and its VMs, and computes rates from them.
// Source: paper §III-B.1.
#pragma once

#include <libvirt/libvirt.h>

#include <map>
#include <string>

#include "actors/ports/facts.h"
#include "reactor/result.h"

namespace tools::agent {

/// The counters of one host or VM at one moment.
struct IoCounters {
  reactor::Duration t{};                             ///< BOOTTIME
  std::map<std::string, actors::ports::Io> devices;  ///< total bytes, not rates
};
using VmIoCounters = std::map<actors::VmId, IoCounters>;

/// Reads only the lowest devices in `sys`, so that no byte counts twice.
IoCounters read_host_io(const std::string& sys);

/// Leaves out the disks of a VM that is paused, migrates, or has a busy monitor. Can still block if
/// a monitor begins to hang. Errors: unreachable; virGetLastError() has the reason.
reactor::Result<VmIoCounters> read_vm_io(virConnectPtr connection);

/// Bytes per second between the last two readings. A device counts only if both readings have it.
/// A counter that went back counts as 0. Pure.
class IoRate {
 public:
  void add(IoCounters now);
  /// Returns zeros if the last reading is older than `oldest`.
  actors::ports::Io if_newer_than(reactor::Duration oldest) const;

 private:
  IoCounters last_;
  actors::ports::Io rate_;
};

}  // namespace tools::agent
