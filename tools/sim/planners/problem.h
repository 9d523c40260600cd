// A part of the cluster as a bin packing problem, for planners that search for a whole assignment.
#pragma once

#include <array>

#include "tools/sim/planners/common.h"

namespace planners {

/// CPU and memory, as shares of one host.
using Shares = std::array<double, 2>;
/// For each item, the index of its bin.
using Assignment = std::vector<std::size_t>;

struct Bin {
  HostView* host;
  Shares room;    ///< what all its items may use together
  Shares excess;  ///< how much more they use now; no assignment may add to it
  bool stays_on;  ///< the host cannot sleep, or it has VMs that are not items
};

struct Item {
  VmView* vm;
  std::size_t home;
  std::vector<std::optional<Shares>> size;  ///< in each bin; none: it may not go there
};

struct Problem {
  /// The cost of an excess of one whole host. A host that is on costs 1.
  static constexpr double kExcessCost = 40;

  std::vector<Bin> bins;
  std::vector<Item> items;

  Assignment present() const;
  /// What the items use in each bin.
  std::vector<Shares> used(const Assignment& assignment) const;
  /// The cost of the hosts that are on, and of their excess. Infinite if some excess grows.
  double cost(const Assignment& assignment) const;
};

/// `vms` run on `hosts` and are movable. All other VMs stay where they are.
Problem make_problem(const ClusterView& cluster, const HostViews& hosts, const VmViews& vms,
                     const Limits& limits);

}  // namespace planners
