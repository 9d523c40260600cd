// How many empty hosts stay awake, so that a VM that wants one need not wait for a wake. With
// `paper2011`, only server nodes count.
//
// With `power.reserve_hosts: auto`, this is the largest number that was needed within the time of
// one wake, during the last `reserve_window`. If all hosts wake slowly, the pool also keeps room
// for the growth of its load during a wake. Pure.
#pragma once

#include <vector>

#include "actors/policy/growth.h"
#include "actors/pool/pool.h"

namespace actors {

class Reserve {
 public:
  /// Records that a VM needs an empty host.
  void demanded(reactor::Instant now, const PowerSettings& settings);
  /// Returns how many empty hosts should stay awake. `wake_takes`: the slowest host's wake time
  /// (95th percentile).
  std::int64_t wanted(reactor::Instant now, Duration wake_takes,
                      const PowerSettings& settings) const;

  /// Call this in each turn. Returns the value for Pool::headroom.
  Mcores headroom(reactor::Instant now, const Pool& pool);

  /// The empty hosts that should stay awake, also for failover and for the headroom.
  std::set<const Host*> choose(reactor::Instant now, const Pool& pool) const;

  static void fields(auto& archive, auto& self) {
    archive("demands", self.demands_)("growth", self.growth_)("observe_at", self.observe_at_);
  }

 private:
  std::vector<reactor::Instant> demands_;  ///< newest last, within `reserve_window`; at most 1 024
  Growth growth_;
  reactor::Instant observe_at_{};
};

}  // namespace actors
