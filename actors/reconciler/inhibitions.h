// Begins and ends inhibitors: for operators, for the pool's libvirt socket, for the uses that
// agents see, and for `schedule` in conf.yaml. Source: design.md §11.
#pragma once

#include "actors/reconciler/pool_guard.h"
#include "actors/reconciler/vms.h"

namespace actors {

class Inhibitions {
 public:
  Inhibitions(TurnContext& context, const PoolGuard& guard, Vms& vms)
      : context_(context), pool_(context.pool), guard_(guard), vms_(vms) {}

  /// Call this before the guard hears that it leads.
  void load(const input::Leading& event);
  void take(const input::InhibitAsked& event) { begin(event.inhibitor); }
  void take(const input::InhibitEnded& event);
  void take(const input::InfoRead& event);
  void take(const input::AgentReply& event);
  /// Applies a shorter `hold.manual` at once, and a new schedule with the next tick.
  void configure();
  /// Ends those whose time is over, and follows the schedule.
  void tick();
  /// Call this at the end of each turn.
  void save();

  static void fields(auto& archive, auto& self) { archive("schedule_at", self.schedule_at_); }

 private:
  void begin(Inhibitor inhibitor);
  void end(const Inhibitor& inhibitor, const char* how);
  void add_uses(const HostId& host, const std::vector<ports::VmUse>& uses);
  void follow_schedule();
  bool is_over(const Inhibitor& inhibitor) const;
  void call_off_moves(const Host& host);
  void changed(const Inhibitor& inhibitor, PoolState before, Reason why);

  TurnContext& context_;
  Pool& pool_;
  const PoolGuard& guard_;
  Vms& vms_;
  reactor::Instant schedule_at_{};  ///< when to compare the schedule with the inhibitors again
};

}  // namespace actors
