// A lower bound for the power with which the hosts of a scenario can give their VMs some CPU. Pure.
//
// Hosts are either awake or asleep, but VMs may be split among them. So the bound is near to the
// best placement if hosts are equal and VMs are small. In other pools, no placement may reach it.
#pragma once

#include <map>

#include "drivers/sim/scenario.h"

namespace experiments {

namespace sim = drivers::sim;

class PowerFloor {
 public:
  explicit PowerFloor(const sim::Scenario& scenario);

  struct Least {
    std::int64_t hosts_on = 0;
    std::int64_t awake_mw = 0;  ///< what these hosts need without load, beyond their power asleep
    std::int64_t load_mw = 0;   ///< what the VMs' load adds
    sim::Ucores served = 0;     ///< the part of the wanted CPU that the hosts can give
  };
  /// `wanted`: the CPU that each VM wants.
  Least at(const std::vector<sim::Ucores>& wanted) const;

 private:
  /// Each host offers an amount of something for a price. A part of it costs a part of the price.
  class Offers {
   public:
    void add(std::int64_t amount, double price);
    double cheapest(std::int64_t amount) const;

   private:
    std::multimap<double, std::pair<std::int64_t, double>> by_unit_price_;
  };

  void add(const sim::HostModel& host, std::int64_t memory, bool stays_on);

  std::int64_t memory_ = 0;  ///< that all VMs need, in KiB
  sim::Ucores all_cpu_ = 0, largest_cpu_ = 0;
  Least always_on_;  ///< hosts that may not sleep; the offers below do not count them again
  Offers hosts_for_cpu_, hosts_for_memory_;
  Offers awake_mw_for_hosts_, awake_mw_for_memory_;
  Offers load_mw_for_cpu_, all_mw_for_cpu_;
};

}  // namespace experiments
