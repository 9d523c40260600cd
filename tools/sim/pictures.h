// Records during a run what the report shows.
#pragma once

#include "tools/sim/experiments/observer.h"
#include "tools/sim/report/recorder.h"

namespace tools::sim {

report::Pool pool_of(const drivers::sim::Scenario& scenario);

class Pictures final : public experiments::Observer {
 public:
  Pictures(const drivers::sim::Scenario& scenario, drivers::sim::RunKind kind);

  void second_over(const experiments::Second& second) override;
  void migration_over(const drivers::sim::MigrationRecord& migration) override;
  /// Call this once, at the end.
  report::Recording take() { return recorder_.take(); }

 private:
  void add_host(const experiments::HostSecond& host, std::size_t place);

  bool sums_only_;  ///< the run has no figures for single hosts of the scenario
  report::Recorder recorder_;
  std::vector<report::HostSecond> hosts_;
  std::vector<report::VmSecond> vms_;
  std::vector<std::int32_t> switches_;
};

}  // namespace tools::sim
