// Builds the report of a real pool from its energy records, one for each host and minute. It uses
// the same page as the report of a simulation, but shows no CPU and no single VMs.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "actors/ports/energy.h"
#include "tools/sim/report/report.h"

namespace tools::cli {

class PoolReport {
 public:
  /// `until`: the end of the report, counted from 1970.
  explicit PoolReport(reactor::Duration until) : until_(until) {}

  /// The first call gives the beginning of the report. Later minutes may come in any order.
  void add(const actors::ports::EnergyEntry& minute);
  bool empty() const { return slots_.empty(); }
  report::Report made(std::string pool) const;

 private:
  /// One point of the charts.
  struct Slot {
    std::map<std::string, actors::ports::Joules> hosts;
    std::int64_t minutes_on = 0;  ///< of all hosts together
  };

  report::Recording shown(const std::vector<report::Host>& hosts) const;
  report::Recording baseline(std::int64_t actors::ports::Joules::* energy) const;

  reactor::Duration from_{}, until_;
  reactor::Duration step_{};
  std::vector<Slot> slots_;
  std::map<std::string, actors::ports::Joules> hosts_;
};

}  // namespace tools::cli
