// Which hosts a turn has to look at: hosts that changed, and hosts with a deadline that has come.
// Most turns look at few hosts, even in a large pool. Each host holds its own entry.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

class WorkQueue {
 public:
  /// Begins a turn, and adds the hosts with a deadline that has come.
  void begin(reactor::Instant now);
  /// Adds a host to this turn, or to the next one if this turn has already taken its hosts.
  void add(Host& host);
  /// Adds the host to the first turn at or after `when`.
  void add_at(Host& host, reactor::Instant when);
  /// The same, but the deadline ends when a turn takes the host. So repeat the call in that turn.
  void set_deadline(Host& host, reactor::Instant when);
  /// Call this before admission and the policy read hosts(). They could miss a later change in
  /// this turn, so from now on add() adds the host to the next turn, too.
  void begin_planning() { planning_ = true; }
  /// In the order of their names.
  std::vector<Host*> hosts();
  std::vector<Host*> take_hosts();
  /// Call this after hosts were removed, or read from a snapshot.
  void rebuild(Pool& pool);

 private:
  using Timer = std::pair<reactor::Instant, Host*>;
  void arm(Host& host);

  std::vector<Host*> hosts_, again_;
  std::size_t sorted_ = 0;  ///< the size of `hosts_` when it was last sorted
  bool planning_ = false;
  std::vector<Timer> timers_;  ///< a heap, earliest first
};

}  // namespace actors
