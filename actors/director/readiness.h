// Decides which hosts may sleep, and which empty hosts stay awake. Handles wake tests (drills), the
// reserve, and the records of wakes. The result for a host is the event `Needed`.
#pragma once

#include "actors/director/pool_guard.h"
#include "actors/messages/input.h"
#include "actors/policy/drills.h"
#include "actors/policy/reserve.h"

namespace actors {

/// Why nemuri cannot put the host to sleep now. Empty: it can, or the host sleeps.
std::string why_awake(const Pool& pool, PoolState state, const Host& host);

class Readiness {
 public:
  Readiness(Stage& stage, PoolGuard& guard) : stage_(stage), pool_(stage.pool), guard_(guard) {}

  void load(Host& host, const HostRecord& saved);
  void take(const input::DrillAsked& event);
  void take(const input::MaintenanceAsked& event);
  // These two record which VMs are shut off on a host.
  void take(const input::Linked& event);
  void take(const input::LookDone& event);

  /// Records that a VM needs an empty host. This sets the size of an automatic reserve.
  void demanded() { reserve_.demanded(stage_.now, pool_.settings.power); }
  /// Call this in each turn, before needs_of().
  void choose_reserve();
  Needed needs_of(Host& host);

  /// Call this when a host changed its state. `since`: when the old state began.
  void changed(Host& host, const HostChanged& change, reactor::Instant since);
  /// Saves the time at which a person's use of the host ends, for the next controller.
  void note_use(Host& host);
  /// Saves the host's duties, so that it does not fall asleep while it boots or a service is down.
  /// `may_sleep: true` in conf.yaml clears them.
  void note_duties(Host& host);
  /// Cancels a drill that an operator asked for and that has not begun: a person uses the host now.
  void cancel_drill(const Host& host);
  void forget(const HostId& host) { drills_.forget(host); }

  static void fields(auto& archive, auto& self) {
    archive("drills", self.drills_)("reserve", self.reserve_)("reserved", self.reserved_);
  }

 private:
  void find_old_definitions(Host& host);
  void ask_drill(Host& host);
  void drop_impossible_drill(const Host& host);
  void note_power(Host& host, const HostChanged& change);
  void drill_ended(Host& host, Duration took, bool resumed);
  bool weighed(const Host& host) const;
  std::set<const Host*> best_empty(std::int64_t most) const;

  Stage& stage_;
  Pool& pool_;
  PoolGuard& guard_;
  Drills drills_;
  Reserve reserve_;
  bool reserved_ = false;  ///< the last choice wanted at least one reserve host
};

}  // namespace actors
