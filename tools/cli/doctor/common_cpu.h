// The doctor's advice for a pool with several generations of CPUs. Pure.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/api/status.h"
#include "tools/cli/doctor/pool_seen.h"

namespace doctor {

/// Names the VMs that their CPU keeps from some hosts, a model that all hosts can run, and the
/// command that gives it to a VM. With the controller's `status`, it also estimates what the pool
/// would then save. None: no VM is kept from a host by its CPU.
std::optional<std::string> advice_on_cpus(const PoolSeen& pool, const std::vector<Row>& rows,
                                          const actors::Settings& settings,
                                          const actors::api::Status* status);

}  // namespace doctor
