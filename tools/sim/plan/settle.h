// Lets the real controller work on a simulated pool with a constant load, until it has nothing more
// to do. Source: design.md §17.
#pragma once

#include "tools/sim/plan/levels.h"

namespace planning {

struct Placement {
  std::vector<actors::HostId> of_vms{};  ///< in the order of the picture
  std::set<actors::HostId> asleep{};
};
Placement real_placement(const Picture& picture);

struct Settled {
  Placement placement{};           ///< in the hours in which the schedule demands the fewest hosts
  std::int64_t most_awake = 0;     ///< hosts, in the hours in which it demands most
  actors::Milliwatts power{};      ///< on average over a week
  actors::Milliwatts all_awake{};  ///< at the same load
};
/// The pool's power without nemuri: no host sleeps, and each VM stays on its real host.
actors::Milliwatts power_with_all_awake(const Picture& picture, const Level& level);
/// `from` is where the simulation begins.
Settled settle(const Picture& picture, const Level& level, const Placement& from);

}  // namespace planning
