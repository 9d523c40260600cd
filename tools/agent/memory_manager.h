// Looks after the memory of the host's guests: it reclaims cold memory, and prevents kills.
// Source: design.md §13.
#pragma once

#include "tools/agent/old_balloons.h"
#include "tools/agent/pauses.h"
#include "tools/agent/reclaim.h"

namespace tools::agent {

class MemoryManager {
 public:
  MemoryManager(reactor::Loop& loop, const AgentSettings& settings, LocalLibvirt& libvirt);

  void follow(actors::ports::MemoryPlan plan);
  /// Call this each second.
  void take(const HostCounters& host, const DomainList& domains);
  /// Adds the needs, the swapped memory and the pressure.
  void complete(actors::ports::HostSample& sample) const;

  const Reclaim& reclaim() const { return reclaim_; }
  const Pauses& pauses() const { return pauses_; }

 private:
  const actors::Kib ram_, huge_pages_;
  Reclaim reclaim_;
  Pauses pauses_;
  OldBalloons old_balloons_;
};

}  // namespace tools::agent
