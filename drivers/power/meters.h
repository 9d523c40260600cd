// All watt meters of the pool: those in `meters` of conf.yaml, and the BMCs of the other hosts.
#pragma once

#include <map>

#include "actors/ports/meter.h"
#include "drivers/power/meter_source.h"
#include "drivers/power/power_driver_factory.h"
#include "reactor/timer.h"

namespace drivers::power {

class Meters final : public actors::ports::Meter {
 public:
  explicit Meters(reactor::Loop& loop) : loop_(loop), timer_(loop, [this] { ask(); }) {}

  /// No meter is asked before this call, so a standby leaves the BMCs alone.
  void watch(actors::ports::MeterListener& listener) override;
  void configure(const DriverSettings& settings);

  /// Reads the power state of a host from its watts (`suspend.verify: watts`).
  std::unique_ptr<PowerDriver> state_reader(const actors::HostId& host, Milliwatts asleep_below);

 private:
  class StateReader;
  struct Target {
    MeterSource* source;
    actors::ports::MeterReading last;
  };

  void add(const std::vector<MeterSettings>& sharing, reactor::Duration every);
  void add_bmc(const actors::HostId& host, const WakeMethodSettings& method,
               reactor::Duration every);
  void add_target(const std::string& name, actors::ports::MeterFacts facts);
  void ask();
  void take(const std::string& target, const reactor::Result<Milliwatts>& reading);
  reactor::Result<Power> state_of(const actors::HostId& host, Milliwatts asleep_below);

  reactor::Loop& loop_;
  actors::ports::MeterListener* listener_ = nullptr;
  std::map<std::string, Target> targets_;
  std::vector<std::unique_ptr<MeterSource>> sources_;
  reactor::Duration every_{};
  reactor::Timer timer_;
};

}  // namespace drivers::power
