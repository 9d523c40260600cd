// The planners of other authors that the paper cites (references 16 to 22), for comparison.
//
// They use floating point, random numbers or a solver, so they run in `nemuri sim` only. They keep
// no state in snapshots: a controller that starts again also starts its planner again.
#pragma once

#include "actors/policy/policy.h"

namespace planners {

struct Setup {
  std::int64_t seed = 0;
  /// Is called if a planner cannot work as it should. The figures of the run are then useless.
  std::function<void(const std::string& why)> failed = [](const std::string&) {};
};

/// In the order of the references.
std::vector<std::string_view> names();
/// Creates these planners, and also the policies of conf.yaml.
actors::PolicyFactory factory(Setup setup);
/// What the planner lacks on this machine, and how to get it. None: it can run.
std::optional<std::string> why_unavailable(std::string_view name);

}  // namespace planners
