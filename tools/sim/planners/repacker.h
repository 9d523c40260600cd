// A planner that searches for a new assignment when a host is overloaded, or when fewer hosts might
// be enough. A search over 1 000 VMs would take too long. So each search gets the hosts with the
// problem, and those with the most room. A small cluster is searched as a whole.
#pragma once

#include "tools/sim/planners/problem.h"

namespace planners {

class Repacker : public Planner {
 protected:
  /// Returns the present assignment if it finds no better one.
  virtual Assignment solve(const Problem& problem) = 0;

 private:
  /// Doubles the wait after each search that finds nothing.
  struct Backoff {
    Duration longest, wait{};
    Instant until{};
    void note(Instant now, bool found);
  };

  void review(ClusterView& cluster) final;
  void relieve(ClusterView& cluster);
  void shrink(ClusterView& cluster);
  bool improve(ClusterView& cluster, const Problem& problem, Motive motive);

  Backoff relieving_{5min}, shrinking_{30min};
};

}  // namespace planners
