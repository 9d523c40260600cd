// The free CPU and memory of each host while a policy plans. It includes the moves that the plan
// has proposed so far.
#pragma once

#include <array>
#include <vector>

#include "actors/policy/rules.h"

namespace actors {

/// A host and the load of its VMs. A VM counts with its current or usual load, whichever is higher.
struct Room {
  const Host* host = nullptr;
  Load used;  ///< includes VMs that are coming, but not VMs that are leaving
  Load most;
  std::int64_t vms = 0;
  std::int64_t coming = 0;  ///< VMs that have a ticket or wait for one

  /// The host is awake anyway: other VMs run there, or it never sleeps.
  bool is_in_use() const;
  bool has_ticket() const { return coming < host->terms.desk.tickets; }
  bool fits(const Load& need) const;
  /// The used share of CPU or memory, whichever is larger. 1000 is full; it can be more.
  std::int64_t fullness(const Load& need = {}) const;
};

class Rooms {
 public:
  explicit Rooms(const Pool& pool);

  const std::vector<Room>& all() const { return rooms_; }  ///< in the order of conf.yaml
  const Room& of(const Host& host) const { return rooms_[*host.order]; }
  Load need(const VmId& vm) const;
  Load need(const std::set<VmId>& vms) const;
  const Planned& planned() const { return planned_; }
  std::set<VmId> group_of(const VmId& vm) const { return with_partners(*pool_, vm, planned_); }
  void move(const VmId& vm, const Host& from, const Host& to);
  /// Chooses a target for the VM: the fullest host in use that has room, so that others can be
  /// emptied. Otherwise the empty host that is ready first. Hosts that the VM failed to reach come
  /// last. Null: no host can take the VM.
  const Host* place(const VmId& vm, Partners partners) const;
  /// Like place(), but only among the hosts in use.
  const Host* place_in_use(const VmId& vm) const;
  /// Like place() above, for a VM that does not exist yet.
  const Host* place(const ports::VmNeeds& vm) const;
  /// How many usable hosts must be awake: those with VMs, and empty ones for `power.spare`.
  std::int64_t hosts_needed() const;

 private:
  template <class May>
  const Host* best(const Load& need, const VmActor* vm, const May& may_go_to) const;
  const Host* best_for(const VmId& vm, Partners partners, bool only_in_use) const;
  std::vector<Kib> vms_on(const std::set<HostId>& hosts) const;
  void note_leaving();
  std::array<std::int64_t, 8> cost_of(const Room& room, const Load& need, const VmActor* vm) const;

  const Pool* pool_;  // a pointer, so that it can be copied
  Planned planned_;
  std::vector<Room> rooms_;
};

}  // namespace actors
