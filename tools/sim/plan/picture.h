// A picture of a real pool: its hosts, VMs and settings, and the loads that were seen. All answers
// of `nemuri plan` come from a picture. Source: design.md §17.
#pragma once

#include "drivers/sim/scenario.h"
#include "tools/sim/experiments/barriers.h"
#include "tools/sim/plan/load_record.h"

namespace planning {

namespace sim = drivers::sim;
using experiments::Barriers;
using experiments::Tie;

struct Picture {
  /// Each VM is on its real host. Its load is a LoadTrace, and all have the same step and length.
  sim::Scenario scenario;
  std::vector<Barriers> barriers{};          ///< for each VM of the scenario
  actors::ports::Writes host_records{};      ///< wake times and maintenances
  std::set<actors::HostId> guessed_watts{};  ///< hosts that have only the default watts
  std::set<actors::HostId> closed_hosts{};   ///< they keep their VMs, but can get no others
  Duration watched{};                        ///< the time that the loads cover
};

/// The loads are those of `record`. A VM that it lacks has its present load all the time.
Picture picture_of(reactor::Instant now, const actors::Pool& real, const LoadRecord& record);

/// The scenario, with the barriers as labels and rules.
sim::Scenario scenario_of(const Picture& picture);

/// Removes the barriers of this kind from all VMs.
void lift(Picture& picture, Tie tie);

/// Gives the host these watts, in the models and in the settings.
void set_watts(Picture& picture, const actors::HostId& host, const actors::ports::Watts& watts);
/// Adds an empty host. It can run the same VMs as the host `like`.
void add_host(Picture& picture, sim::HostModel model, const actors::HostId& like);
/// Call this only when no VM is on the host.
void remove_host(Picture& picture, const actors::HostId& host);

inline const sim::LoadTrace& trace_of(const sim::VmModel& vm) {
  return std::get<sim::LoadTrace>(vm.load);
}

}  // namespace planning
