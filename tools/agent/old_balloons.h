// Releases the balloons that nemuri 1.0 has left in running guests, as soon as the host has room.
#pragma once

#include "tools/agent/local_libvirt.h"

namespace tools::agent {

/// True if the guest has such a balloon, and its release cannot overfill a host with `available`
/// memory.
bool has_room_to_release(const DomainCounters& guest, const DomainList& domains,
                         actors::Kib available);

class OldBalloons {
 public:
  OldBalloons(reactor::Loop& loop, const AgentSettings& settings, LocalLibvirt& libvirt)
      : loop_(loop), settings_(settings), libvirt_(libvirt) {}

  /// Call this each second.
  void take(const DomainList& domains, actors::Kib available);
  /// True if a guest waits for room. The controller must then move VMs away.
  bool lacks_room() const { return lacks_room_; }

 private:
  reactor::Loop& loop_;
  const AgentSettings& settings_;
  LocalLibvirt& libvirt_;
  reactor::Instant next_try_{};
  actors::VmId last_{};  ///< guests take turns, because one may not obey
  bool lacks_room_ = false;
};

}  // namespace tools::agent
