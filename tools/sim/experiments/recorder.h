// Reads the simulated world once a second and reports the result to an observer.
#pragma once

#include "tools/sim/experiments/observer.h"

namespace experiments {

namespace sim = drivers::sim;

class Recorder {
 public:
  /// All arguments except `switches` must outlive this object.
  Recorder(sim::World& world, const sim::Migrator& migrator,
           const std::vector<sim::SwitchModel>& switches, Observer& observer);

  /// Call this at each whole second, from zero on.
  void look(sim::Instant now);

 private:
  struct Counter {
    std::size_t vm;
    std::int64_t cpu_ns;
  };
  struct Counted {
    std::int64_t cpu_ns = 0, energy_uj = 0;
    std::vector<Counter> vms;
    sim::Duration at{};
  };

  void look_at_host(std::size_t place, std::int64_t ms);
  void look_at_vms(std::size_t place, std::int64_t ms);
  void look_at_vm(HostSecond& out, std::size_t vm, std::int64_t cpu_ns, std::int64_t ms);
  void sum_up();

  sim::World& world_;
  const sim::Migrator& migrator_;
  Observer& observer_;
  Second second_;  ///< used again for each second, so that its lists keep their memory
  std::vector<Counted> counted_;
  std::vector<Counter> before_;
  std::int64_t lost_ns_ = 0, hosts_mw_ = 0;
};

}  // namespace experiments
