// The figures for Prometheus (/metrics), in its text format. docs/monitoring.md explains them.
#pragma once

#include <string>

#include "actors/controller/controller.h"
#include "actors/energy/accounts.h"

namespace actors {

/// The turns so far, and how long they took together.
struct TurnTimes {
  std::int64_t count = 0, nanoseconds = 0;
  std::int64_t slow = 0;  ///< turns of 50 ms or more
};

std::string metrics_of(reactor::Instant now, const Controller& controller,
                       const EnergyAccounts& accounts, const TurnTimes& turns);

}  // namespace actors
