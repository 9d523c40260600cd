// The hosts of a pool as its controller reaches them: real ones, or those of a scenario.
#pragma once

#include <memory>

#include "actors/ports/cloud.h"
#include "actors/ports/host_wake.h"
#include "actors/ports/hypervisor.h"
#include "actors/ports/meter.h"
#include "drivers/config/config.h"
#include "drivers/redis/endpoint.h"
#include "drivers/sim/scenario.h"
#include "reactor/loop.h"

namespace tools::daemon {

class PoolHosts {
 public:
  virtual ~PoolHosts() = default;
  virtual actors::ports::Hypervisor& hypervisor() = 0;
  virtual actors::ports::HostWake& wake() = 0;
  virtual actors::ports::Meter& meter() = 0;
  /// Null: the pool has no cloud.
  virtual actors::ports::Cloud* cloud() { return nullptr; }
  /// Call this after conf.yaml was read again.
  virtual void configure(const drivers::config::Loaded& config) = 0;
};

std::unique_ptr<PoolHosts> real_hosts(reactor::Loop& loop, const drivers::config::Loaded& config,
                                      actors::ports::HypervisorListener& domains);

/// Starts simulated hosts in real time. Their agents connect to `proxy`.
std::unique_ptr<PoolHosts> simulated_hosts(reactor::Loop& loop,
                                           const drivers::config::Loaded& config,
                                           const drivers::sim::Scenario& scenario,
                                           const drivers::redis::HostPort& proxy,
                                           actors::ports::HypervisorListener& domains);

}  // namespace tools::daemon
