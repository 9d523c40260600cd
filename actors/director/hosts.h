// Delivers all events to host actors. This class records each change, sends the orders and wake
// requests that an actor wants, and tells the other parts about the host's new state.
#pragma once

#include "actors/director/links.h"
#include "actors/director/readiness.h"

namespace actors {

class Hosts {
 public:
  Hosts(Stage& stage, PoolGuard& guard, Readiness& readiness, Links& links)
      : stage_(stage), pool_(stage.pool), guard_(guard), readiness_(readiness), links_(links) {}

  void tell(Host& host, const HostEvent& event);
  /// Tells the actor what nemuri knows about the host, and who needs it.
  void feed(Host& host);

  /// If somebody else starts, stops or defines a VM, records that a person uses the host.
  void take(const input::News& event);
  /// Records that a person uses the host. It then stays awake for power.after_hand.
  void used(const HostId& id, UsedByHand how);
  /// Records that no person uses the host any more.
  void release(const HostId& id);
  /// Keeps the host awake if its saved record says that a person still uses it.
  void recall_use(const HostId& id);
  // Results of the actor's orders and wakes.
  void take(const input::AgentReply& event);
  void take(const input::OrderDone& event);
  void take(const input::WakeDone& event);
  void take(const input::PowerDone& event);

 private:
  void put_on_record(const Host& host, const HostChanged& change);
  void act(Host& host, const HostEffect& effect);
  void give(Host& host, ports::OrderKind kind);
  void say_why_awake(Host& host);

  Stage& stage_;
  Pool& pool_;
  PoolGuard& guard_;
  Readiness& readiness_;
  Links& links_;
};

}  // namespace actors
