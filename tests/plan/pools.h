// A simulated pool that stands for a real one, and its picture.
#pragma once

#include <doctest/doctest.h>

#include "tools/sim/experiments/simulation.h"
#include "tools/sim/plan/picture.h"

namespace tests {

class RealPool {
 public:
  explicit RealPool(const std::string& text,
                    const std::vector<drivers::sim::Override>& changes = {})
      : simulation(scenario_of(text, changes), {.journal = false, .definitions = true}) {}

  void run(reactor::Duration time) { simulation.run_until(simulation.loop().now() + time); }
  const actors::Pool& pool() const { return simulation.reconciler().pool(); }
  planning::Picture picture() const {
    return planning::picture_of(simulation.loop().now(), pool(),
                                planning::LoadRecord{pool().history});
  }
  std::int64_t hosts_awake() const {
    return std::ranges::count(pool().in_order(), actors::HostState::awake,
                              [](const actors::Host* host) { return host->actor.state(); });
  }

  experiments::Simulation simulation;

 private:
  static drivers::sim::Scenario scenario_of(const std::string& text,
                                            const std::vector<drivers::sim::Override>& changes) {
    auto read = drivers::sim::read_scenario(text, changes);
    if (const auto* faults = std::get_if<drivers::config::Faults>(&read))
      FAIL(drivers::config::to_text(*faults, "scenario"));
    return std::get<drivers::sim::Scenario>(std::move(read));
  }
};

}  // namespace tests
