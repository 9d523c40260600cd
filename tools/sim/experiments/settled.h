// Checks whether a pool has returned to a normal state after all faults have ended.
#pragma once

#include <string>
#include <vector>

#include "actors/reconciler/reconciler.h"
#include "drivers/sim/models.h"

namespace experiments {

namespace sim = drivers::sim;

/// Returns what is wrong, each as "what: who". In a normal state
/// - every VM runs on one host, and the reconciler knows which; or the VM is lost, and the
///   reconciler has reported that,
/// - no VM has a ticket or waits in a queue,
/// - no definition of a complete VM is still saved,
/// - every VM that runs has its snapshots,
/// - every host is awake or asleep, and hosts without VMs are asleep if they may sleep and are
///   not needed as a reserve or for a test.
std::vector<std::string> unsettled(const sim::Models& models, const actors::Reconciler& reconciler,
                                   reactor::Instant now);

}  // namespace experiments
