// Which hosts a turn has to look at: hosts that changed, and hosts with a deadline that has come.
// Most turns look at few hosts, even in a large pool.
//
// The agenda is not part of a snapshot. After a restore, all hosts are on it.
#pragma once

#include <set>
#include <vector>

#include "actors/pool/pool.h"

namespace actors {

class Agenda {
 public:
  struct ByName {
    bool operator()(const Host* a, const Host* b) const { return a->plan.name < b->plan.name; }
  };
  using Hosts = std::set<Host*, ByName>;

  /// Begins a turn, and adds the hosts with a deadline that has come.
  void begin(reactor::Instant now);
  /// Adds a host to this turn, or to the next one if this turn has already taken its hosts.
  void touch(Host& host);
  /// Call this before the admission desks and the policy read hosts(). They could miss a later
  /// change in this turn, so from now on touch() adds the host to the next turn, too.
  void begin_looks() { looking_ = true; }
  /// Adds the host to the first turn at or after `when`.
  void touch_at(reactor::Instant when, Host& host);
  /// The same, but it does nothing if an earlier call still waits for an earlier time. So repeat
  /// the call in each turn that has the host on its agenda.
  void look_again(Host& host, reactor::Instant when);
  /// Records that some host may have more or less room for VMs than at the last plan.
  void room_changed() { room_changed_ = true; }
  bool any_room_changed() const { return room_changed_; }
  void planned() { room_changed_ = false; }

  const Hosts& hosts() const { return hosts_; }
  Hosts take_hosts();
  /// Call this before the host is removed.
  void forget(Host& host);

 private:
  struct Later {
    reactor::Instant when;
    Host* host;
  };
  static bool later(const Later& a, const Later& b) { return a.when > b.when; }

  Hosts hosts_, again_;
  bool looking_ = false;
  std::vector<Later> later_;  ///< a heap, earliest first; a host may be in it several times
  bool room_changed_ = false;
};

}  // namespace actors
