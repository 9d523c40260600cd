// Turns the hosts, VMs and settings of a real pool into models for the simulator.
#pragma once

#include "actors/pool/pool.h"
#include "actors/ports/store.h"
#include "drivers/sim/scenario.h"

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
  std::optional<std::string> label_for_hosts(const actors::Pool& real, const actors::VmId& id);

  std::string shape_;
  /// Simulated hosts are all compatible. So a rule keeps a VM on the hosts that can really run it.
  std::vector<actors::VmRule> rules_;
  std::size_t rules_in_use_ = 0;
};

}  // namespace experiments
