// Says in plain sentences what the simulations of `nemuri plan` have found.
#pragma once

#include "tools/cli/plan/answer.h"
#include "tools/cli/plan/source.h"
#include "tools/sim/plan/capacity.h"

namespace tools::cli {

/// The hosts that are needed, the saving, and how good the evidence is.
std::vector<std::string> summary_of(const PlanSource& source, const PlanAnswer& answer,
                                    const planning::Level& usual);
Obstacle obstacle_of(const PlanSource& source, const planning::Gain& gain);

HostLoss fatal_loss_of(const planning::Loss& loss);
std::string survival_of(const PlanSource& source, const PlanAnswer& answer);
HostLoss retirement_of(const PlanSource& source, const planning::Loss& loss);
std::string reply_on_room(const MoreVms& fit, const planning::Room& room, bool has_example);
/// Compares the pool with and without the hosts that the options add or remove.
std::string reply_on_change(const planning::Projection& before, const planning::Projection& after);

}  // namespace tools::cli
