// The few loads at which a pool is simulated, in place of a whole year. Source: design.md §17.
#pragma once

#include "tools/sim/plan/picture.h"

namespace planning {

/// A period of the picture's loads, perhaps scaled.
struct Level {
  std::size_t first = 0, steps = 1;  ///< of the traces
  double factor = 1;

  /// The VM's average in the period, at most all its vCPUs.
  actors::Mcores load_of(const sim::VmModel& vm) const;
  actors::Mcores load_of(const Picture& picture) const;
  /// What a controller would remember of the hours up to the end of the period, which is `slot`.
  actors::LoadHistory history_of(const sim::VmModel& vm, std::int64_t slot) const;
};

struct Levels {
  Level average;  ///< the whole time
  Level usual;    ///< the period whose load is nearest to the average
  /// The average load of a year probably lies between these two.
  Level quiet, busy;
};
Levels levels_of(const Picture& picture);

}  // namespace planning
