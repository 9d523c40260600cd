// The free CPU and memory of each host while a policy plans. It includes the moves that the plan
// has proposed so far.
#pragma once

#include <array>
#include <span>
#include <vector>

#include "actors/policy/rules.h"

namespace actors {

/// A host and the load of its VMs. A VM counts with its current or usual load, whichever is higher.
struct HostView {
  const Host* host = nullptr;
  Load used;  ///< includes VMs that are coming, but not VMs that are leaving
  Load most;
  std::int64_t vms = 0;
  std::int64_t free_tickets = 0;  ///< negative if VMs wait for one
  // Copies from the host, because a search for a target reads all rooms.
  std::optional<int> wait{};  ///< see wait_for()
  bool awake = false, may_sleep = false, refused_sleep = false;

  /// The host is awake anyway: other VMs run there, or it never sleeps.
  bool is_in_use() const { return awake && (vms > 0 || !may_sleep); }
  bool has_ticket() const { return free_tickets > 0; }
  bool fits(const Load& need) const;
  /// The used share of CPU or memory, whichever is larger. 1000 is full; it can be more.
  std::int64_t fullness(const Load& need = {}) const;
};

class ClusterView {
 public:
  /// Costs nothing. The hosts are read when the first target is chosen.
  explicit ClusterView(const Pool& pool) : ClusterView(pool, pool.in_order()) {}
  /// Chooses targets only among `hosts`. They are in conf.yaml's order, and must outlive us.
  ClusterView(const Pool& pool, std::span<const Host* const> hosts) : pool_(&pool), hosts_(hosts) {}

  HostView of(const Host& host) const;
  Load need(const VmId& vm) const;
  Load need(const std::set<VmId>& vms) const;
  const Planned& planned() const { return planned_; }
  std::set<VmId> group_of(const VmId& vm) const { return with_partners(*pool_, vm, planned_); }
  void move(const VmId& vm, const Host& from, const Host& to);
  /// Takes back all moves except the first `kept` ones.
  void undo(std::size_t kept);
  /// Chooses a target for the VM: the fullest host in use that has room, so that others can be
  /// emptied. Otherwise the empty host that is ready first. Hosts that the VM failed to reach come
  /// last. Null: no host can take the VM.
  const Host* place(const VmId& vm, Partners partners) const;
  /// Like place(), but only among the hosts in use.
  const Host* place_in_use(const VmId& vm) const;
  /// Like place() above, for a VM that does not exist yet.
  const Host* place(const ports::VmRequirements& vm) const;
  /// How many usable hosts must be awake: those with VMs, plus spares for
  /// `power.failover_hosts`.
  std::int64_t hosts_needed() const;
  /// The CPU that the hosts with VMs can still admit.
  Mcores free_cpu() const;

 private:
  using Cost = std::array<std::int64_t, 7>;
  struct Step {  ///< a move, with the rooms as they were before it
    VmId vm;
    HostView from, to;
  };

  HostView read(const Host& host) const;
  std::vector<HostView>& all() const;
  HostView* find(const Host& host) const;
  template <class May>
  const Host* best(const Load& need, const VmActor* vm, bool only_in_use,
                   const May& may_go_to) const;
  const Host* best_for(const VmId& vm, Partners partners, bool only_in_use) const;
  Cost cost_of(const HostView& room, const Load& need, const VmActor* vm) const;

  const Pool* pool_;
  std::span<const Host* const> hosts_;
  Planned planned_;
  std::vector<Step> steps_;
  mutable std::vector<HostView> views_;  ///< of `hosts_`; empty until all() is called
};

}  // namespace actors
