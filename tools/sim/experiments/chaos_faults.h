// Creates random faults for any pool.
#pragma once

#include <vector>

#include "actors/api/requests.h"
#include "actors/pool/pool.h"
#include "drivers/sim/models.h"
#include "reactor/random.h"

namespace experiments {

namespace sim = drivers::sim;

/// A random duration from `low` to `high` milliseconds.
inline reactor::Duration ms(reactor::Random& random, std::int64_t low, std::int64_t high) {
  return reactor::Duration{random.between(low, high)};
}

/// Creates `rate` faults per minute on average. They are of all kinds, on random hosts or on the
/// management node. All end at `calm` or earlier. No fault overlaps with another of the same kind
/// at the same place, including the scenario's own faults.
std::vector<sim::Fault> draw_faults(reactor::Random random, std::int64_t rate,
                                    const sim::Scenario& scenario, reactor::Duration calm);

/// Creates what people and tools do to the VMs: `rate` deeds per minute on average, one at a time
/// for each VM. Most are undone before `calm`.
std::vector<sim::ManualAction> draw_deeds(reactor::Random random, std::int64_t rate,
                                          const sim::Scenario& scenario, reactor::Duration calm);

/// What a careless operator types. The name is mostly that of a VM or host in trouble. The options
/// are random, so most of their claims are wrong. But no host that runs is said to be off unless
/// a BMC can contradict that.
actors::api::Recover draw_recover(reactor::Random& random, sim::Models& models,
                                  const actors::Pool& pool);

}  // namespace experiments
