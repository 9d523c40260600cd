// Implements the port Meter on simulated hosts. Each second it reports the average power of every
// host and switch, like the paper's watt meters (paper §III-B.2), but without their error of 2 %.
#pragma once

#include "actors/ports/meter.h"
#include "drivers/sim/world.h"

namespace drivers::sim {

class SimMeter final : public actors::ports::Meter {
 public:
  SimMeter(reactor::Scheduler& loop, World& world, std::vector<SwitchModel> switches);

  void watch(actors::ports::MeterListener& listener) override;

 private:
  void read_again();
  void read(const std::string& target, std::int64_t milliwatts, bool of_switch);

  reactor::Scheduler& loop_;
  World& world_;
  const std::vector<SwitchModel> switches_;
  std::vector<std::int64_t> energy_uj_;  ///< of each host, at the last reading
  reactor::Instant read_at_{};
  actors::ports::MeterListener* listener_ = nullptr;
};

}  // namespace drivers::sim
