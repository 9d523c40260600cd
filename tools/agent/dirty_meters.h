// Has QEMU measure what the host's guests write, whenever their DirtyMeter says so.
#pragma once

#include <map>

#include "actors/agent/dirty_meter.h"
#include "tools/agent/local_libvirt.h"

namespace tools::agent {

class DirtyMeters {
 public:
  DirtyMeters(reactor::Loop& loop, LocalLibvirt& libvirt) : loop_(loop), libvirt_(libvirt) {}

  /// Adds the last results to the sample, and starts or reads measurements.
  void complete(actors::ports::HostSample& sample);

 private:
  void take(const actors::VmId& vm, std::optional<actors::Kib> changed);

  reactor::Loop& loop_;
  LocalLibvirt& libvirt_;
  std::map<actors::VmId, actors::agent::DirtyMeter> meters_;
};

}  // namespace tools::agent
