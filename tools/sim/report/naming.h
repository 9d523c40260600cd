// Chooses the hosts and VMs that a page shows by name. A reader can tell only a few apart, so the
// page shows the others as one sum.
#pragma once

#include "tools/sim/report/report.h"

namespace report {

inline constexpr std::size_t kNamedVms = 9;  ///< one colour each; more would look alike
inline constexpr std::size_t kNamedHosts = 24;

/// Indexes into Pool, ascending. All charts of a report use the same ones.
struct Naming {
  std::vector<std::int32_t> hosts, vms;
};

/// Chooses the hosts and VMs that used the most CPU in all recordings. In a tie, the first in the
/// pool wins.
Naming choose_names(const Report& report);

}  // namespace report
