// The cluster as a policy sees it: hosts and VMs with their loads, and the moves that it tries.
//
// A VM that is on its way, or waits for it, counts on its target. Hosts are read at their first
// use, and so is each VM. So a view costs nothing in a turn in which the policy has nothing to do.
// References to views stay valid as long as the ClusterView.
#pragma once

#include <functional>
#include <list>
#include <span>
#include <vector>

#include "actors/policy/filters.h"
#include "actors/pool/migration_cost.h"

namespace actors {

/// Loads in mcores, one for each of the recent slots (load_history.h). The newest is the last.
using Series = std::array<std::int32_t, kRecentSlots>;

struct HostWatts {
  Milliwatts idle, full;
  Milliwatts asleep;  ///< in its own sleep mode
};

struct HostView {
  const Host* host = nullptr;
  CpuDemand cpu;  ///< of its VMs, and its own use
  Kib memory;     ///< ordinary memory; see ledger()
  Bindings bindings{};
  /// What is left if each guest has all its memory in RAM. Below 0, the host needs its swap.
  Kib unclaimed;
  Kib cold;  ///< the memory of its guests that counts as outside its RAM; see Counting
  Load max;  ///< what it admits
  Mcores capacity;
  HostWatts watts;
  std::int64_t vms = 0;
  std::int64_t slow_vms = 0;      ///< those whose local disks keep them from leaving quickly
  std::int64_t free_tickets = 0;  ///< negative if VMs wait for one
  ReadyRank rank{};               ///< only if it is `usable`
  bool usable = false;            ///< see takes_vms()
  bool awake = false, may_sleep = false, refused_sleep = false;

  /// The host is on anyway: it has VMs or waits for some, or it never sleeps.
  bool is_in_use() const { return usable && (vms > 0 || (awake && !may_sleep)); }
  bool has_ticket() const { return free_tickets > 0; }
  /// With the VMs that are on their way, and the moves of this plan.
  MemoryLedger ledger() const;
  bool fits(const Load& need, const Bindings& its_bindings = {}) const;
  /// The used share of CPU or memory, whichever is larger. 1000 is full; it can be more.
  std::int64_t fullness(const Load& need = {}) const;
};

struct VmView {
  VmId id;
  const Vm* vm = nullptr;
  const LoadHistory* history = nullptr;  ///< null: it has none yet
  CpuDemand cpu;
  Kib memory;            ///< the ordinary memory that it needs to arrive
  Bindings bindings{};   ///< at most one
  bool movable = false;  ///< a policy may move it now
  bool asks = false;     ///< also to save power, because it asks to be consolidated
  /// Its host before this plan, and after the moves so far. Null: conf.yaml no longer has it.
  HostView *from = nullptr, *host = nullptr;

  Load need() const { return {cpu.now, memory}; }
  bool may_move(Motive motive) const { return movable && (asks || !saves_power(motive)); }
};
using VmViews = std::vector<VmView*>;

/// What may have changed since the last plan.
struct Scope {
  std::vector<const Host*> hosts{};  ///< hosts whose load, VMs or tickets changed
  bool room_changed = true;          ///< some host has more or less room for VMs, or another state
};

/// How a view counts the memory of guests on hosts with swap.
enum class Counting {
  present,      ///< with what is in RAM now. A VM that moves keeps all its memory in RAM
  reservations  ///< as if each guest had only its reservation in RAM, also after a move
};

class ClusterView {
 public:
  ClusterView(reactor::Instant now, const Pool& pool, Scope scope = {},
              Counting counting = Counting::present)
      : now_(now), pool_(pool), scope_(std::move(scope)), counting_(counting) {}
  ClusterView(ClusterView&&) = delete;  // its views point to each other

  reactor::Instant now() const { return now_; }
  const Settings& settings() const { return pool_.settings; }
  const Scope& scope() const { return scope_; }
  Counting counting() const { return counting_; }
  /// The state before this plan. Unlike hosts(), it costs nothing, so a policy uses it to find out
  /// whether there is anything to do.
  const Pool& pool() const { return pool_; }

  /// In the order of conf.yaml.
  std::span<HostView> hosts();
  /// Null: conf.yaml no longer has the host.
  HostView* find(const Host& host);
  VmView& vm(const VmId& id);
  /// In the order of their UUIDs.
  VmViews vms_on(const HostView& host);
  /// The VM, and those on its host that a rule keeps together with it.
  VmViews group_of(VmView& vm);
  /// What its migration would have to send. Only for a VM that is `movable`.
  const Transfer& transfer(const VmView& vm);
  const Series& series(const VmView& vm);
  /// The sum for the VMs that the host has now, wherever they ran at that time.
  const Series& series(const HostView& host);

  /// Why the filters forbid the move. Does not check the room: see HostView::fits().
  std::optional<Reason> why_not(const VmView& vm, const HostView& to,
                                Partners partners = Partners::follow) const;
  /// Adds a move to the plan. If the VM has one already, only its target changes.
  void move(VmView& vm, HostView& to, Motive motive, Reason why);
  /// undo(steps()) takes back all later calls of move().
  std::size_t steps() const { return steps_.size(); }
  void undo(std::size_t kept);
  /// The moves of the plan, one for each VM that ends on another host.
  std::vector<Move> moves() const;
  const Planned& planned() const { return planned_; }

  /// A good target for a VM that must move: the fullest host in use that has room for its usual
  /// load, too. Otherwise the empty host that is ready first. Hosts that the VM failed to reach
  /// come last. Partners that follow must be allowed there, too. Null: no host can take the VM.
  HostView* place(VmView& vm, Partners partners);
  /// The same for a VM that does not exist yet. If there is `suits`, only those hosts count.
  HostView* place(const ports::VmRequirements& vm,
                  const std::function<bool(const HostView&)>& suits = {});
  /// Books the memory of such a VM on the host.
  void reserve(const ports::VmRequirements& vm, HostView& host);
  /// The CPU that the hosts with VMs can still admit.
  Mcores free_cpu();

 private:
  struct Step {
    VmView* vm;
    HostView* from;
    Move move;
  };

  HostView read(const Host& host) const;
  void send_ahead(const VmId& id, const HostId& target);
  Kib cold_of(const VmView& vm, const HostView& host) const;
  void put(VmView& vm, HostView* to);
  void count(const VmView& vm, HostView& host, std::int64_t times);
  HostView* best(const CpuDemand& cpu, Kib memory, const Bindings& bindings, const VmView* vm,
                 const auto& may_go_to);

  reactor::Instant now_;
  const Pool& pool_;
  Scope scope_;
  Counting counting_;
  std::vector<HostView> hosts_;
  std::map<VmId, VmView> vms_;
  std::map<const VmView*, Transfer> transfers_;
  std::map<const VmView*, Series> vm_series_;
  std::map<const HostView*, Series> host_series_;
  Planned planned_;
  std::vector<Step> steps_;
  std::list<ports::Binding> reserved_;  ///< see reserve(); hosts point to them
};

}  // namespace actors
