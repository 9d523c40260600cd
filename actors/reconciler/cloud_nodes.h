// Reads the cloud again and again, and keeps each host's cordon in step with its power state. The
// rest of the reconciler sees the cloud only as Host::limits. This class does nothing in a pool
// without a cloud. Source: design.md §10.
#pragma once

#include "actors/policy/cloud_demand.h"
#include "actors/reconciler/pool_guard.h"

namespace actors {

class CloudNodes {
 public:
  CloudNodes(TurnContext& context, PoolGuard& guard)
      : context_(context), pool_(context.pool), guard_(guard) {}

  /// Call this after hosts were added, and after a snapshot was read.
  void configure();
  /// Leaves out what is known, because the journal would get it every few seconds.
  input::CloudRead changes_in(ports::CloudReading reading) const;

  void take(const input::CloudRead& event);
  void take(const input::CordonDone& event);
  void take(const input::MigrateDone& event);
  void tick();
  /// Call this after the host's actor has had its turn.
  void reconcile(Host& host);

  static void fields(auto& archive, auto& self) {
    archive("cloud_read_began", self.read_began_)("cloud_read_at", self.read_at_);
    archive("cloud_demand", self.demand_);
  }

 private:
  std::optional<bool> wanted_cordon(const Host& host) const;
  void set_limits(Host& host);
  void set_headroom(Duration cloud_time);

  TurnContext& context_;
  Pool& pool_;
  PoolGuard& guard_;
  CloudDemand demand_;
  std::optional<reactor::Instant> read_began_;  ///< none: no reading runs
  std::optional<reactor::Instant> read_at_;     ///< of the next reading; none: at once
};

}  // namespace actors
