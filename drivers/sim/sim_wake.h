// Implements the port HostWake on simulated hosts. A wake request reaches its host, as Wake-on-LAN
// does. Readings and power cuts go to the BMC at the host's BMC address, which may be another
// one's.
#pragma once

#include "actors/ports/host_wake.h"
#include "drivers/sim/faults.h"
#include "drivers/sim/world.h"

namespace drivers::sim {

class SimWake final : public actors::ports::HostWake {
 public:
  SimWake(reactor::Scheduler& loop, World& world, const Faults& faults,
          std::function<void(const HostId&)> cut_power)
      : loop_(loop), world_(world), faults_(faults), cut_power_(std::move(cut_power)) {}

  void wake(const HostId& host, int way, actors::ports::Done<reactor::Unit> done) override;
  void power_off(const HostId& host, actors::ports::Done<reactor::Unit> done) override;
  void read(const HostId& host, actors::ports::Done<actors::ports::Power> done) override;
  void identify(const HostId& host, actors::ports::Done<actors::ports::BmcIdentity> done) override;

  /// The host whose BMC answers at this host's BMC address. None: a server outside the pool.
  std::optional<std::size_t> bmc_owner(std::size_t host) const;

 private:
  /// Errors: refused (the pool has no such host, or the host has no BMC).
  reactor::Result<std::size_t> host_with_bmc(const HostId& host) const;
  actors::ports::Power power_of(std::size_t host) const;

  reactor::Scheduler& loop_;
  World& world_;
  const Faults& faults_;
  std::function<void(const HostId&)> cut_power_;
  std::set<HostId> foreign_off_;  ///< the server behind the BMC address of these has lost its power
};

}  // namespace drivers::sim
