// All hosts, VMs and migrations. The reconciler changes them, and a policy reads them.
//
// The pool makes no decisions. Snapshots do not contain the indexes (which VM is where, and in
// which state). They are built again after a restore.
#pragma once

#include <map>
#include <set>

#include "actors/history/cpu_lack.h"
#include "actors/history/history.h"
#include "actors/host/admission.h"
#include "actors/host/capability_cache.h"
#include "actors/host/cloud_node.h"
#include "actors/host/host_actor.h"
#include "actors/host/host_monitor.h"
#include "actors/host/rolling_reboot.h"
#include "actors/inventory/inventory.h"
#include "actors/migration/migration.h"
#include "actors/migration/preflight.h"
#include "actors/pool/migration_speed.h"
#include "actors/pool/rule_groups.h"
#include "actors/ports/store.h"
#include "actors/repair/repair.h"
#include "actors/vm/start.h"
#include "actors/vm/vm_actor.h"
#include "reactor/cached_map.h"

namespace actors {

/// VMs on a host, or moving to it.
struct Occupancy {
  std::set<VmId> residents;
  std::vector<VmId> sorted;   ///< the residents again; a set is too slow to read for each sample
  std::set<VmId> listening;   ///< VMs whose actors want to know their average load
  std::set<VmId> leaving;     ///< residents that ask for another host, wait for it, or move there
  std::set<VmId> coming;      ///< VMs that move to it or wait for it
  std::set<VmId> unread;      ///< residents whose definition is not known yet
  std::set<VmId> dependents;  ///< see Vm::alternative
  std::int64_t moves = 0;     ///< migrations from or to this host
  Kib memory;                 ///< maximum memory of the residents
  Kib reclaimable, away;      ///< parts of it; see Vm
  Kib huge_pages;             ///< the part of it that is in huge pages
  std::set<VmId> bound;       ///< residents that have a binding
  std::set<std::pair<std::string, VmId>> names;  ///< names of the residents
};

/// The policy's rules for a host.
struct Terms {
  StayTerms stay;
  AdmissionLimits admission;
  bool spare = true;         ///< may stay awake while empty, for power.reserve_hosts
  bool takes_turns = false;  ///< a VM that leaves waits for other copies on its link (link_turn)
  static void fields(auto& archive, auto& self) {
    archive("stay", self.stay)("admission", self.admission)("spare", self.spare);
    archive("takes_turns", self.takes_turns);
  }
};

/// The VMs that a host's agent lists for autostart.
struct Autostart {
  struct Attempts {
    reactor::Instant next{};
    std::int64_t failures = 0;
    static void fields(auto& archive, auto& self) {
      archive("next", self.next)("failures", self.failures);
    }
  };
  std::map<VmId, Attempts> pending;  ///< they keep the host awake
  std::set<VmId> done;               ///< they need no start any more, but the agent's list may lag
  BootId boot;
  bool lacks_room = false;  ///< nemuri could not make room for one of `pending`
  static void fields(auto& archive, auto& self) {
    archive("pending", self.pending)("done", self.done)("boot", self.boot);
    archive("lacks_room", self.lacks_room);
  }
};

/// After a boot, nemuri checks that the host can still run HostRecord::probe_vms().
struct Readiness {
  BootId boot;              ///< the last boot that has passed these checks
  std::size_t checked = 0;  ///< how many probe VMs were checked in a newer boot
  static void fields(auto& archive, auto& self) {
    archive("boot", self.boot)("checked", self.checked);
  }
};

/// Limits a rate. Each action adds its cost to a debt, which shrinks as time passes.
struct RateLimiter {
  reactor::Instant paid_at{};
  Duration debt(reactor::Instant now) const { return std::max(paid_at, now) - now; }
  void spend(reactor::Instant now, Duration cost) { paid_at = std::max(paid_at, now) + cost; }
  static void fields(auto& archive, auto& self) { archive("paid_at", self.paid_at); }
};

/// The snapshots of a VM are in Redis, and must go back to libvirt.
struct PendingRestore {
  std::optional<reactor::Instant> due;  ///< none: an attempt is running
  std::int64_t failures = 0;
  static void fields(auto& archive, auto& self) {
    archive("due", self.due)("failures", self.failures);
  }
};

/// A host's entry in the WorkQueue.
struct QueueEntry {
  bool queued = false;
  std::optional<reactor::Instant> deadline;
  std::set<reactor::Instant> alarms;
  reactor::Instant timer = reactor::Instant::max();  ///< derived; never later than next()

  reactor::Instant next() const {
    const reactor::Instant alarm = alarms.empty() ? reactor::Instant::max() : *alarms.begin();
    return std::min(alarm, deadline.value_or(alarm));
  }
  static void fields(auto& archive, auto& self) {
    archive("queued", self.queued)("deadline", self.deadline)("alarms", self.alarms);
  }
};

/// What the agent was last told about the memory of its guests.
struct SentMemoryPlan {
  ports::MemoryPlan plan{};
  reactor::Instant at{};
  Duration up_since{};  ///< of the agent, which forgets the plan at a restart
  static void fields(auto& archive, auto& self) {
    archive("plan", self.plan)("at_ms", self.at)("up_since_ms", self.up_since);
  }
};

/// How a host's swap counts. Reservations keeps it up to date.
struct SwapUse {
  Kib usable;                       ///< how much memory of its guests may be outside its RAM
  Kib wanted_room;                  ///< for the VMs of a slow drain, which have no ticket yet
  reactor::Instant needed_until{};  ///< from then on, its guests get all their memory back
  static void fields(auto& archive, auto& self) {
    archive("usable_kib", self.usable)("wanted_room_kib", self.wanted_room);
    archive("needed_until", self.needed_until);
  }
};

/// How PoolGuard counts a host. `expected`: awake by its last report, but it sent no sample yet.
enum class Presence { excused, awake, missing, expected };

struct Host {
  HostActor actor;
  HostLoad load;
  CapabilityCache capabilities;
  Terms terms;
  Admission admission;
  std::map<VmId, Start> starts;  ///< VMs that are about to start here
  Autostart autostart;
  Readiness readiness;
  HostMonitor monitor;
  std::optional<SentMemoryPlan> memory_plan;
  SwapUse swap;
  reactor::Instant reserve_memory_at{}, relieve_memory_at{};
  std::optional<ports::Watts> metered;  ///< its power, as its meter has shown it
  /// When a VM that fills its memory last failed to leave. Older samples miss its growth.
  std::optional<reactor::Instant> filled_at;
  bool reserve = false;    ///< stays awake for the next busy VM
  bool in_repair = false;  ///< `nemuri recover` needs it awake
  /// The VMs that are shut off here, and for which nemuri has sought a host in this maintenance.
  std::set<VmId> offered;
  reactor::Instant offer_at{};  ///< it does not ask for such a plan again before this time
  /// By the last plan, VMs should leave this host, but cannot for this reason.
  std::optional<Reason> stuck;
  reactor::Instant poll_at{};      ///< when to ask for the watched VMs again
  RateLimiter searches, new_cpus;  ///< limit the work that a lying host causes on other hosts
  QueueEntry queue;

  // The fields below are derived from other data.
  Occupancy use;
  HostLimits limits;
  std::set<VmId> unsettled_disks;  ///< see Pool::index_disks()
  const HostCopies* copies = nullptr;
  std::optional<std::size_t> position;  ///< position in conf.yaml; none: it was removed
  Presence presence = Presence::excused;

  const HostId& name() const { return actor.config().name; }
  const ports::Watts& watts() const { return metered ? *metered : actor.config().watts; }
  /// Null: its agent has never reported.
  const ports::HostInfo* info() const { return actor.info() ? &*actor.info() : nullptr; }
  const std::optional<ports::MemoryLayout>& memory_layout() const { return layout_of(info()); }
  /// The part of its RAM that Linux has set aside as huge pages.
  Kib huge_pages() const { return memory_layout() ? memory_layout()->huge_pages() : Kib{}; }
  /// Without its huge pages.
  Kib ram() const { return info() ? std::max(info()->memory - huge_pages(), Kib{}) : Kib{}; }
  /// Null: its agent has not reported that.
  const ports::SwapSpace* swap_space() const {
    return info() && info()->facts && info()->facts->swap ? &*info()->facts->swap : nullptr;
  }
  /// The swap that it has for guests.
  Kib swap_size() const { return swap_space() ? swap_space()->size : Kib{}; }
  const std::set<VmId>& watched() const { return copies->watched; }
  bool sleeps_if_empty() const { return actor.sleeps_if_empty() && !limits.why_never_sleeps(); }
  /// True if the host will take VMs as soon as its cordon has ended.
  bool waits_for_uncordon() const { return limits.cordoned && !actor.in_maintenance(); }

  static void fields(auto& archive, auto& self) {
    archive("actor", self.actor)("load", self.load)("capabilities", self.capabilities);
    archive("terms", self.terms)("admission", self.admission)("starts", self.starts);
    archive("filled_at", self.filled_at)("reserve", self.reserve)("stuck", self.stuck);
    archive("poll_at", self.poll_at)("searches", self.searches)("new_cpus", self.new_cpus);
    archive("queue", self.queue)("autostart", self.autostart)("readiness", self.readiness);
    archive("metered", self.metered)("in_repair", self.in_repair)("memory_plan", self.memory_plan);
    archive("reserve_memory_at", self.reserve_memory_at)("swap", self.swap);
    archive("relieve_memory_at", self.relieve_memory_at)("monitor", self.monitor);
    archive("offered", self.offered)("offer_at", self.offer_at);
  }
};

/// Converts a finding of the preflight into the reason why a VM cannot move to `target`.
Reason cannot_take(const HostId& target, const preflight::Finding& no);

/// A VM's entry in the indexes.
struct Place {
  VmState state = VmState::gone;
  HostId host, target, alternative;
  std::string name;
  Kib memory, reclaimable, away, huge_pages;
  bool listens = false, flaps = false, unread = false, is_bound = false;
  Slot slot = Slot::none;
  reactor::Instant free_at{};
  std::vector<std::string> disks;
  friend bool operator==(const Place&, const Place&) = default;
};

/// A copier has refused the move of a VM's local disks, and would do so again.
struct DiskRefusal {
  HostId target{};  ///< empty: any, because the source has refused
  std::string why{};
  reactor::Instant until{};
  static void fields(auto& archive, auto& self) {
    archive("target", self.target)("why", self.why)("until", self.until);
  }
};

struct Vm {
  VmActor actor;
  std::string name;
  std::int64_t vcpus = 1;
  Kib max_memory;
  Kib reclaimable;  ///< the part of `max_memory` above the guest's reservation
  Kib away;         ///< the part of `reclaimable` that is not in its host's RAM now
  std::optional<std::string> unmovable;   ///< why it cannot move, as its host's agent reports
  ports::Attachments attachments;         ///< as its host's agent reports
  std::optional<std::string> last_error;  ///< why its last migration failed; none: it did not fail
  bool listed = false;                    ///< an agent has listed it, so `unmovable` is known
  /// What a person, a tool or an agent is doing with the VM. nemuri does not move the VM
  /// meanwhile, unless it waits_for_memory().
  std::optional<ReasonCode> manual_action;
  bool has_io_error = false;  ///< QEMU has paused it, because a disk has failed
  std::optional<ports::VmRequirements> requirements;  ///< what its definition needs from a host
  CpuLack lack;
  HostId alternative;        ///< another host that can run it; if that host changes, check again
  std::int64_t unnamed = 0;  ///< number of samples in a row without this VM
  /// By the last target check, its QEMU is not what the host would start now, as after an upgrade.
  bool qemu_differs = false;
  // These two are about its last migration slot.
  bool switches_at_once = false;  ///< a postcopy was cheaper than a copy first
  bool shared_link = false;  ///< its migration was not alone, so it says nothing about the link
  std::vector<DiskRefusal> disk_refusals;
  Place place;  ///< derived

  const std::optional<ports::Binding>& binding() const;
  /// The part of `max_memory` that is not in huge pages.
  Kib ordinary_memory() const { return ordinary_part(max_memory, binding()); }
  static void fields(auto& archive, auto& self) {
    archive("actor", self.actor)("name", self.name)("vcpus", self.vcpus);
    archive("max_memory_kib", self.max_memory)("unmovable", self.unmovable)("listed", self.listed);
    archive("attachments", self.attachments)("last_error", self.last_error);
    archive("manual_action", self.manual_action)("requirements", self.requirements);
    archive("unnamed", self.unnamed)("alternative", self.alternative)("io_error",
                                                                      self.has_io_error);
    archive("switches_at_once", self.switches_at_once)("shared_link", self.shared_link);
    archive("reclaimable_kib", self.reclaimable)("away_kib", self.away);
    archive("qemu_differs", self.qemu_differs)("lack", self.lack);
    archive("disk_refusals", self.disk_refusals);
  }
};

struct Move {
  VmId vm;
  HostId to;
  Motive motive = Motive::idle;
  Reason why;
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("to", self.to)("motive", self.motive)("why", self.why);
  }
};

/// A move that waits until other VMs have left its target.
struct DeferredMove {
  Move move;
  HostId from;
  reactor::Instant until{};  ///< renewed while VMs leave the target
  static void fields(auto& archive, auto& self) {
    archive("move", self.move)("from", self.from)("until", self.until);
  }
};

/// False also if one of the versions is not known. Point releases do not count.
bool has_older_qemu(const Host& host, const Host& than);

/// True if a pattern matches the VM's name, its UUID, or a label in its definition.
bool is_named(const std::vector<std::string>& patterns, const VmId& id, const Vm& vm);
/// True if the settings or a label say that nemuri leaves the VM alone.
bool is_excluded(const Settings& settings, const VmId& id, const Vm& vm);
bool has_label(const Vm& vm, std::string_view label);
/// True if a start or a migration allocates all memory of the VM.
bool fills_memory(const Vm& vm);
/// True if the agent of the VM's host has paused it, because the host has run out of memory.
inline bool waits_for_memory(const Vm& vm) {
  return vm.manual_action == ReasonCode::paused_for_memory;
}

inline std::uint64_t hash_of(const HostId& host) {
  std::uint64_t out = 0;
  for (const char letter : host.text)
    out = out * 31 + static_cast<unsigned char>(letter);
  return out;
}
inline std::uint64_t hash_of(const VmId& vm) {
  return vm.low();
}

struct Pool {
  Pool() = default;
  Pool(Pool&&) = default;
  Pool& operator=(Pool&&) = default;
  Pool(const Pool&) = delete;  // the indexes point into the pool
  Pool& operator=(const Pool&) = delete;
  ~Pool() = default;

  Settings settings;
  reactor::CachedMap<HostId, Host> hosts;
  reactor::CachedMap<VmId, Vm> vms;
  std::map<CpuId, ports::GuestCpu> cpus;        ///< CPU models of the VMs
  std::map<MigrationId, Migration> migrations;  ///< not ended yet; change with add() and end()
  std::map<VmId, PendingRestore> restores;
  std::optional<Repair> repair;
  std::optional<DiskCopy> repair_copy;  ///< the current step of `repair`, if that copies disks
  RollingReboot reboot;
  std::map<HostId, CloudNode> cloud;  ///< only for the files cloud_*; all others use Host::limits
  Inventory inventory;
  Inhibitors inhibitors;
  RuleGroups rules;  ///< see use() and regroup()
  History history;
  MigrationSpeed speed;
  std::vector<DeferredMove> deferred;  ///< in the order of their plans

  static void fields(auto& archive, auto& self) {
    archive("settings", self.settings)("hosts", self.hosts.tree())("vms", self.vms.tree());
    archive("cpus", self.cpus)("migrations", self.migrations)("cloud", self.cloud);
    archive("restores", self.restores)("rules", self.rules)("repair", self.repair);
    archive("history", self.history)("speed", self.speed)("deferred", self.deferred);
    archive("reboot", self.reboot)("repair_copy", self.repair_copy);
    Inventory::fields(archive, self.inventory);
    Inhibitors::fields(archive, self.inhibitors);
  }

  /// Returns the host with this name, or null if the pool does not have it.
  Host* find(const HostId& host);
  bool connected(const HostId& host) const;
  /// True if the host's last sample is recent, whatever its libvirt does.
  bool agent_reports(reactor::Instant now, const Host& host) const;
  /// Hosts in the order of conf.yaml.
  const std::vector<const Host*>& in_order() const { return in_order_; }
  const std::set<VmId>& in_state(VmState state) const { return by_state_[slot(state)]; }
  /// VMs whose migration was decided but waits until both hosts are ready.
  const std::set<VmId>& waiting() const { return in_state(VmState::waiting); }
  /// Number of VMs that hold, or wait for, a migration slot.
  std::int64_t slots(Slot slot) const { return slots_[static_cast<std::size_t>(slot)]; }
  /// VMs that move back and forth too often.
  const std::set<VmId>& flapping() const { return flapping_; }
  /// The hosts that have `unsettled_disks`.
  const std::set<HostId>& settling() const { return settling_; }
  /// Another VM that writes to this shared disk, on a host that answers.
  std::optional<VmId> other_writer(const std::string& disk, const VmId& but) const;
  /// Above 0 if a VM runs there, is coming, will start there, or still has memory there; or if its
  /// `limits` say so.
  static std::int64_t needed_by(const Host& host);
  const Migration* migration_of(const VmId& vm) const;
  /// The host on which the VM is about to start. Null: it has no Start. This reads all hosts.
  const Host* host_of_start(const VmId& vm) const;
  /// True during any migration of the VM, and until nemuri has tried to restore its snapshots.
  bool is_migrating(const VmId& vm) const;
  /// True if the VM is shut off, and nemuri is giving it to another host by itself.
  bool is_handed_over(const VmId& vm) const {
    return is_in_repair(vm) && repair->saved().plan.question.is_move();
  }
  /// False while another repair is at work. One that copies disks gives way.
  bool may_begin_recovery() const { return !repair || repair_copy; }
  /// True if `repair` has steps left for the VM. nemuri then does nothing else with it.
  bool is_in_repair(const VmId& vm) const {
    return repair && std::ranges::count(repair->vms(), vm, &VmRepair::id) > 0;
  }

  /// The ordinary memory that the VM needs to arrive on a host: its maximum and its overhead. Huge
  /// pages do not count.
  Kib memory_of(const VmId& id) const;
  /// The memory that the VM uses, in RAM and in swap, or its maximum if that is not known.
  Kib memory_to_copy(const VmId& id) const;
  /// The ordinary memory of all VMs that run or start on the host. Includes beyond_reserve().
  Kib full_memory_of(const Host& host) const;
  /// The same, without what the host gains because cold memory has left its RAM.
  Kib memory_of(const Host& host) const;
  /// The bindings of those VMs.
  Bindings bindings_on(const Host& host) const;
  /// The host's ledger with those VMs.
  MemoryLedger ledger_of(const Host& host) const;
  /// Why the host's admission has no room for the VM, after VMs that need `ahead`. None: it has.
  std::optional<Reason> misfit(const Host& host, const VmId& id, Motive motive,
                               const Load& ahead = {}) const;
  /// How much more than `memory_reserve` the host's other programs use.
  Kib beyond_reserve(const Host& host) const;
  /// The part of full_memory_of() that is not about VMs that are still to start.
  Kib memory_of_guests(const Host& host) const;
  /// The part of that which is about `use.residents`.
  Kib memory_of_residents(const Host& host) const;
  /// The CPU and memory that the VM needs on a host.
  Load need_of(const VmId& id) const;
  /// The migration mode for this VM.
  ports::MigrationMode mode_of(const VmId& id) const;
  Mcores capacity(const Host& host) const;
  std::string libvirt_uri(const Host& host) const { return host.actor.libvirt_uri(settings); }
  /// What the admission of VMs must know about the host.
  Measured measure(const Host& host) const;
  /// Average load in per cent of the capacity; none: too few samples, or capacity unknown.
  std::optional<std::int64_t> load_pct(const Host& host) const;
  bool overloaded(const Host& host) const;
  std::optional<Mcores> average(const VmId& vm) const;
  /// The VM's name, also if it is shut off. Returns its UUID if no host knows the name.
  std::string name_of_vm(const VmId& vm) const;

  /// The facts for the preflight. They point into the pool. None: the VM's definition is unread.
  std::optional<preflight::Move> move_to(const Host& target, const VmId& id) const;
  /// Why the VM cannot run on that host (actors/migration/preflight.h). None: no reason is known.
  std::optional<preflight::Finding> obstacle(const Host& target, const VmId& id) const;
  /// True if the VM could not return from that host, because of its CPU.
  bool is_one_way(const Host& target, const VmId& id) const;
  static std::optional<preflight::Finding> obstacle(const Host& target,
                                                    const ports::VmRequirements& new_vm);

  /// Updates the indexes. Call it after an event to a VM's actor, or when its name or memory
  /// changed. False: nothing changed.
  bool index(const VmId& id);
  /// Finds the VMs whose last move of local disks the host has not finished. Call this when its
  /// info may have changed. A dead host has none.
  void index_disks(Host& host);
  /// Call this when the labels of the VM changed.
  void regroup(const VmId& id);
  /// Replaces `settings`.
  void use(Settings next);
  void forget(const VmId& id);
  void add(Migration migration);
  void end(const MigrationId& id);
  /// Call this after `settings.hosts` or `hosts` changed.
  void order_hosts();
  /// Call this once after reading a snapshot.
  void rebuild_index();
  /// Checks a restored snapshot: all hosts and VMs that it refers to exist, and every migrating VM
  /// has a migration. The actors check their own data.
  bool consistent() const;

 private:
  bool consistent(const VmId& id, const Vm& vm) const;
  bool consistent(const MigrationId& id, const Migration& migration) const;

  void set_indexed(const VmId& id, const Place& place, bool indexed);
  void count_moves(const MigrationPlan& plan, std::int64_t by);

  static std::size_t slot(VmState state) { return static_cast<std::size_t>(state); }

  std::array<std::set<VmId>, names(VmState{}).size()> by_state_;
  std::array<std::int64_t, names(Slot{}).size()> slots_{};
  std::set<VmId> flapping_;
  std::set<HostId> settling_;
  std::set<std::pair<std::string, VmId>> writers_;  ///< of each shared disk
  std::vector<const Host*> in_order_;
};

}  // namespace actors
