// Turns the hosts, VMs and settings of a real pool into models for the simulator.
#pragma once

#include "actors/pool/pool.h"
#include "actors/ports/store.h"
#include "drivers/sim/scenario.h"
#include "tools/sim/experiments/barriers.h"

namespace experiments {

/// The hosts that a copy of the pool has: those that work, and those that may still have VMs.
std::vector<const actors::Host*> hosts_to_copy(const actors::Pool& real);
/// Why nemuri could not move this VM to save power. None: it could.
std::optional<actors::Reason> why_pinned(reactor::Instant now, const actors::Pool& pool,
                                         const actors::VmId& id);

/// True if the VM's model gets the label that keeps it on its host.
bool stays_in_copy(reactor::Instant now, const actors::Pool& pool, const actors::VmId& id);
/// The memory that the guest uses, as measured. Where its agent measures nothing, half its size.
actors::Kib need_in_copy(const actors::Pool& pool, const actors::VmId& id);
/// Lets migrations go as fast as real ones did, from their call to their end.
void set_measured_speed(drivers::sim::LinkModel& link, actors::Kib per_second);
/// Sets the CPU that the host always uses for itself.
void set_own_use(drivers::sim::HostModel& host, actors::Mcores own);
/// Lets the host sleep and wake as fast as the real one, as far as that is known.
void set_times(drivers::sim::HostModel& host, const actors::PowerProfile& profile);

/// The hosts, the link and the settings, without VMs. Hosts sleep if they really do, or if `asleep`
/// has them.
drivers::sim::Scenario copy_of_hosts(reactor::Instant now, const actors::Pool& real,
                                     const std::set<actors::HostId>& asleep);
/// The VM without its host, its load, and what keeps it from some hosts.
drivers::sim::VmModel copy_of_vm(const actors::Pool& real, const actors::VmId& id);
/// The wake times and maintenances of the hosts, for the store of a simulation.
actors::ports::Writes host_records_of(const actors::Pool& real);

/// A copy that follows the real pool, for a shadow.
class PoolCopy {
 public:
  explicit PoolCopy(const actors::Pool& real);

  /// True if the hosts or the settings have changed, or if model_of() has needed a new rule.
  bool is_outdated(const actors::Pool& real) const;
  /// `places` and `asleep` come from an earlier copy. Without `places`, each VM is on its real
  /// host. Otherwise the scenario has only the VMs that have a place.
  drivers::sim::Scenario scenario(reactor::Instant now, const actors::Pool& real,
                                  const std::map<actors::VmId, actors::HostId>& places,
                                  const std::set<actors::HostId>& asleep);
  drivers::sim::VmModel model_of(reactor::Instant now, const actors::Pool& real,
                                 const actors::VmId& id);
  /// What the real controller has learned: load histories, wake times, maintenances.
  static actors::ports::Writes knowledge_of(const actors::Pool& real);

 private:
  std::string shape_;
  BarrierRules rules_;
  std::size_t rules_in_use_ = 0;
};

}  // namespace experiments
