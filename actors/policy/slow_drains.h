// Empties hosts whose VMs fit elsewhere only after memory has gone to swap.
//
// A VM arrives with all its memory, and the agents take memory slowly. So such a drain lasts an
// hour or more. It is planned in a view that counts each guest with its reservation. Its targets
// are told how much room is wanted, and each VM moves as soon as that room is really there. The
// plan is made again in each review, so it follows the guests' needs. Source: design.md §13.
#pragma once

#include "actors/policy/consolidation.h"

namespace actors {

class SlowDrains {
 public:
  /// Makes the moves that fit now in `cluster`, and adds the wanted rooms to the plan. `began` and
  /// `headroom` are as for Consolidation.
  void review(ClusterView& cluster, reactor::Instant began, Mcores headroom, Plan& plan);

  static void fields(auto& archive, auto& self) {
    archive("hosts", self.hosts_)("next_drain", self.next_drain_);
  }
  bool is_valid() const { return next_drain_ >= 0; }

 private:
  /// False: the VMs of no such host have a place now.
  bool resume(ClusterView& reserved, Consolidation& consolidation, Plan& plan);

  /// The hosts that are being emptied, and when their VMs last had a place.
  std::map<HostId, reactor::Instant> hosts_;
  std::int64_t next_drain_ = 0;  ///< see Consolidation::run()
};

}  // namespace actors
