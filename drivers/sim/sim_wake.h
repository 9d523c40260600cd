// Implements the port HostWake on simulated hosts: wake requests and power readings.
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

 private:
  reactor::Scheduler& loop_;
  World& world_;
  const Faults& faults_;
  std::function<void(const HostId&)> cut_power_;
};

}  // namespace drivers::sim
