// Sums up the energy files for a period. `nemuri energy`, `nemuri report` and the live page all get
// their figures from here, so they agree.
#pragma once

#include <map>

#include "drivers/energy/minute_files.h"

namespace drivers::energy {

/// The means of one step of a chart. Each host counts with the time for which it has figures.
struct Point {
  reactor::Duration at{};  ///< when the step begins, since 1970
  std::int64_t used_mw = 0, all_awake_mw = 0;
  std::int64_t awake_hosts_milli = 0;  ///< thousandths of a host
  std::int64_t busy_hosts_milli = 0;   ///< CPU use, in thousandths of a host's cores
  std::int64_t wait_mcores = 0;        ///< the CPU that VMs waited for
  static void fields(auto& archive, auto& self) {
    archive("at_ms", self.at)("used_mw", self.used_mw)("all_awake_mw", self.all_awake_mw);
    archive("awake_hosts_milli", self.awake_hosts_milli)("busy_hosts_milli", self.busy_hosts_milli);
    archive("wait_mcores", self.wait_mcores);
  }
};

struct Usage {
  actors::ports::Joules sum;
  std::map<std::string, actors::ports::Joules> by_name;  ///< hosts and switches, or VMs
  reactor::Duration recorded{};  ///< the part of the period for which there are figures
  bool counts_all_moves = true;  ///< false: some lines do not say how many VMs moved
  bool has_hours = false;        ///< some lines cover more than a minute
  reactor::Duration step{};      ///< of the points
  std::vector<Point> points;     ///< the oldest first; a step without figures has none
  std::int64_t damaged_lines = 0;
};

/// Takes as short a step as a chart can show. `name`: only this host counts; empty: all do.
Usage read_usage(const MinuteFiles& files, const Period& period, const std::string& name = {});

/// True for the energy of a network switch, which has a meter, but is no host.
bool is_switch(const actors::ports::Joules& joules);

}  // namespace drivers::energy
