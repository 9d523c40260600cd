// How many empty hosts stay awake, so that a VM that wants one need not wait for a wake. With
// `paper2011`, only server nodes count.
//
// With `power.reserve_hosts: auto`, this is the largest number that was needed within the time of
// one wake, during the last `reserve_window`. Pure.
#pragma once

#include <vector>

#include "actors/pool/pool.h"

namespace actors {

/// The empty hosts that may stay awake, those first for which it is cheapest.
std::vector<const Host*> spare_hosts(const Pool& pool);

class Reserve {
 public:
  /// Records that a VM needs an empty host.
  void demanded(reactor::Instant now, const PowerSettings& settings);
  /// Returns how many empty hosts should stay awake. `wake_takes`: the slowest host's wake time
  /// (95th percentile).
  std::int64_t wanted(reactor::Instant now, Duration wake_takes,
                      const PowerSettings& settings) const;

  /// Sets Plan::wakes. False: they are the same as before.
  bool plan(std::set<HostId> wakes) {
    return std::exchange(planned_, std::move(wakes)) != planned_;
  }

  bool is_planned() const { return !planned_.empty(); }
  /// The empty hosts that should stay awake, also for failover, the policy, new VMs and the
  /// schedule.
  std::set<const Host*> choose(reactor::Instant now, const Pool& pool) const;

  static void fields(auto& archive, auto& self) {
    archive("demands", self.demands_)("planned", self.planned_);
  }

 private:
  std::vector<reactor::Instant> demands_;  ///< newest last, within `reserve_window`; at most 1 024
  std::set<HostId> planned_;
};

}  // namespace actors
