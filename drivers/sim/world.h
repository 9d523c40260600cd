// The simulated data centre: hosts, the domains on them, their CPU and power.
//
// It behaves like the hardware and libvirtd. It decides nothing and does not know the controller.
// The models of agents, hypervisor and wake requests (sim_*.h) work on it. A domain is one VM on
// one host, as in libvirt: during a migration, a VM has two domains. CPU counters are updated when
// they are read and before each change, so nothing has to run between two changes.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "actors/ports/facts.h"
#include "actors/ports/vm_snapshots.h"
#include "drivers/sim/load_tape.h"
#include "drivers/sim/local_disk.h"
#include "drivers/sim/scenario.h"
#include "drivers/sim/sla.h"
#include "drivers/sim/swapped_memory.h"
#include "reactor/scheduler.h"

namespace drivers::sim {

using actors::HostId;
using actors::VmId;
using reactor::Instant;

/// A host without S3 is also `asleep` after a clean shutdown. `off`: it has crashed.
enum class HostPower { awake, going_down, asleep, coming_up, off };

struct Domain {
  std::size_t vm = 0;
  std::int64_t domain_id = 0;  ///< as in actors::ports::DomainStatus
  actors::ports::DomainState state = actors::ports::DomainState::running;
  bool job = false;           ///< this domain is the source or target of a migration
  bool busy = false;          ///< a save, snapshot, backup or block job is active
  bool io_error = false;      ///< it is paused, because its disk has failed
  bool backed_up = false;     ///< a program reads its image, which only the agent can see
  std::int64_t slow_pct = 0;  ///< share of the wanted CPU that it loses by its migration
  Ucores rate = 0;            ///< CPU that it gets now
  Ucores wants = 0;           ///< Vm::wants, or 0 while the domain does not run
  Ucores waits = 0;           ///< how much its vCPUs wait for a core now
  std::int64_t cpu_ns = 0;    ///< CPU time of this domain; starts at 0 on a migration's target
  std::int64_t wait_ns = 0;   ///< how long its vCPUs were ready, but had no core
  Instant since{};            ///< when this domain began
  SwappedMemory swap{};
  Kib protection{};            ///< memory.low
  Kib prefetch{};              ///< what its agent wants back from swap in the next second
  std::int64_t stall_pct = 0;  ///< share of the wanted CPU that it loses by waiting for swap
  std::optional<std::size_t> paused_on{};  ///< the host whose agent has paused it for memory
};

/// What libvirt keeps on a host's disk to start a VM there.
struct Definition {
  actors::ports::ShutoffReason shutoff{};  ///< how the VM's last run on this host ended
  bool outdated = false;  ///< the VM later ran elsewhere, so its disks may have changed
};

struct Host {
  HostModel model;
  HostPower power = HostPower::awake;
  Instant since{};  ///< when `power` changed
  int changes = 0;  ///< counts changes of `power`; a change cancels the pending change
  std::vector<Domain> domains;
  std::map<std::size_t, Definition> defined{};  ///< by VM
  std::map<std::string, std::string> files{};   ///< see World::file_on()
  std::int64_t cpu_ns = 0;                      ///< CPU time of the whole host
  Ucores moving = 0;                            ///< CPU that migrations use now
  Ucores used = 0;                              ///< CPU that the whole host uses now
  std::int64_t milliwatts = 0;                  ///< power now
  std::int64_t energy_uj = 0;       ///< energy since the beginning, in microjoules (mW times ms)
  Instant counted{};                ///< when all counters were last updated
  std::int64_t memory_changes = 0;  ///< grows when the memory of one of its guests changes
  SwapDisk disk{};
  std::optional<Kib> foreign_swap{};  ///< another program has taken all swap that was free
  Kib swap_written{};
  std::map<std::size_t, LocalDisk> disks{};  ///< by VM
};

/// Describes the VM's most recently ended domain.
struct LeftBehind {
  std::optional<std::size_t> host;  ///< none: no domain has ended yet
  std::int64_t cpu_ns = 0;          ///< CPU time of that domain
};

/// How long a guest has waited for swap in each of the last 60 minutes.
class HourlyStalls {
 public:
  void add(Duration now, Duration waited);
  /// Up to the last call of add().
  Duration last_hour() const { return sum_; }

 private:
  std::array<Duration, 60> minutes_{};
  std::int64_t last_ = 0;  ///< the minute of the last call
  Duration sum_{};
};

/// What the owner of a VM wants.
enum class Wish { runs, paused, off };

struct Vm {
  VmModel model;
  VmId id;
  LoadTape tape;
  std::vector<std::size_t> on;  ///< hosts with a domain of this VM; two during a migration
  LeftBehind left{};
  Ucores wants = 0;
  std::set<std::size_t> defined_on{};  ///< hosts with a Definition of this VM
  bool lost = false;                   ///< its memory, or a part of it, is gone
  Wish wish = Wish::runs;
  bool end_forgotten = false;  ///< libvirt forgot in a host crash that the owner stopped the VM
  /// The snapshots that libvirt knows. An owner who moves the VM takes them along.
  actors::ports::VmSnapshots snapshots = actors::ports::VmSnapshots(model.has_snapshot ? 1 : 0);
  GuestMemory memory{model};
  HourlyStalls stalls{};
  std::int64_t booted_with = 0;  ///< the CPU generation of the host where it booted
  /// Grows each time the guest goes on with its local disks, because it then writes to them.
  std::int64_t disk_version = 0;

  bool has_local_disks() const { return model.local_disks > Kib{}; }
  bool runs_nowhere() const { return lost || wish == Wish::off; }
  // These three return bytes.
  std::int64_t bytes_to_copy() const;
  std::int64_t working_set() const;
  /// How much of its memory the guest changes with this CPU time.
  std::int64_t changes_in(std::int64_t cpu_ns) const;
};

/// Sums over all hosts. Each host counts until its counters were last updated.
struct Totals {
  Ucores wanted = 0;         ///< CPU that all VMs want now
  std::int64_t lost_ns = 0;  ///< CPU time that VMs wanted but did not get
  Sla sla;                   ///< paused VMs are not counted
};

/// The UUID of the VM at this index in the scenario's list. The first VM has
/// "00000000-0000-4000-8000-000000000001".
VmId vm_id(std::size_t place);

/// The storage that all hosts share. Most VMs have one disk there.
inline constexpr const char* kShare = "/shared";
/// Each host has this folder, for the disks of VMs with `local_disks`.
inline constexpr const char* kLocalFolder = "/local";
inline actors::ports::Resource disk_of(const VmId& vm, const VmModel& model) {
  return {.id = (model.local_disks > Kib{} ? kLocalFolder : kShare) + ('/' + vm.text()),
          .writable = true};
}

/// Gets the events of all hosts. The simulated hypervisor, the agents and the checker listen.
class WorldListener {
 public:
  virtual ~WorldListener() = default;
  virtual void happened(std::size_t host, std::size_t vm,
                        actors::ports::DomainEvent domain_event) = 0;
  virtual void power_changed(std::size_t host) = 0;
};

class World {
 public:
  World(reactor::Scheduler& loop, const Scenario& scenario);

  /// Listeners are called in the order added. They must outlive the world's last
  /// event.
  void add(WorldListener& listener) { listeners_.push_back(&listener); }

  const std::vector<Host>& hosts() const { return hosts_; }
  const std::vector<Vm>& vms() const { return vms_; }
  std::optional<std::size_t> find(const HostId& host) const;
  std::optional<std::size_t> find(const VmId& vm) const;
  const Domain* domain(std::size_t host, std::size_t vm) const;
  /// VMs that libvirt lists on this host, running or only defined.
  std::set<std::size_t> known_on(std::size_t host) const;
  actors::ports::DomainStatus look(std::size_t host, std::size_t vm) const;
  /// Updates the counters of the host and returns it.
  const Host& counted(std::size_t host);
  const Totals& totals() const { return totals_; }

  /// Adds a VM that is not in the scenario. No host has it yet. Returns its index.
  std::size_t add_vm(const VmId& id, const VmModel& model);
  /// The VM wants this much CPU from now on.
  void want(std::size_t vm, Ucores cpu);

  /// The guest needs this much memory from now on.
  void need(std::size_t vm, const NeedStep& step);
  /// What the domain's QEMU has in RAM.
  Kib resident(const Domain& domain) const {
    const Vm& vm = vms_[domain.vm];
    return ordinary_part(vm.memory.touched(), vm.model.binding) - domain.swap.size() + qemu_memory_;
  }
  /// The RAM that the host and its domains use. It may be more than the host has.
  Kib used_memory(std::size_t host) const;
  /// What the VM has in the swap of this host, and what all its VMs have there.
  Kib swapped(std::size_t host, std::size_t vm) const;
  Kib swap_in_use(std::size_t host) const;
  Kib free_swap(std::size_t host) const;
  /// What the host uses without any VM. Linux counts all huge pages as used.
  Kib own_memory(std::size_t host) const;
  /// The CPU generation that the VM needs while it runs on this host.
  std::int64_t cpu_needed(std::size_t host, std::size_t vm) const;
  struct NodeUse {
    actors::ports::MemoryLayout layout;   ///< with what is taken
    std::set<std::size_t> on_full_nodes;  ///< bound VMs whose nodes have too little memory
  };
  /// Only for a host with a layout.
  NodeUse node_use(std::size_t host) const;
  /// False if QEMU would not get the VM's huge pages on this host.
  bool has_huge_pages_for(std::size_t host, std::size_t vm) const;

  /// True if a VM of the scenario has them.
  bool has_local_disks() const { return has_local_disks_; }
  LocalDisk& disk_on(std::size_t host, std::size_t vm) { return hosts_[host].disks[vm]; }
  /// False if the host lacks the VM's local disks, or if libvirt's hook would refuse the start.
  bool has_disks_for(std::size_t host, std::size_t vm) const;
  /// The VMs that have run on local disks which lacked some of their writes, since the last call.
  std::vector<std::size_t> take_lost_writes() { return std::exchange(lost_writes_, {}); }

  // What Linux does for an agent.
  void swap_out(std::size_t host, std::size_t vm, Kib amount);
  void swap_in(std::size_t host, std::size_t vm, Kib amount);
  void protect(std::size_t host, std::size_t vm, Kib amount) {
    find_domain(host, vm)->protection = amount;
  }
  /// See FaultKind::swap_slow and swap_full.
  void spoil_swap(std::size_t host, bool is_slow, bool is_full);

  // What libvirtd and QEMU do.
  void pause_for_memory(std::size_t host, std::size_t vm, bool paused);
  /// The mark of an agent's pause migrates with the VM.
  void copy_pause_mark(std::size_t vm, std::size_t source, std::size_t target);
  void set_pause_mark(std::size_t vm, std::size_t source, std::size_t target) {
    find_domain(target, vm)->paused_on = source;
  }
  void appear(std::size_t host, std::size_t vm, actors::ports::DomainState state);
  /// Starts the VM on this host. A VM that was lost runs again.
  void begin(std::size_t host, std::size_t vm);
  void set_state(std::size_t host, std::size_t vm, actors::ports::DomainState state, bool job);
  /// The VM loses `pct` percent of its wanted CPU: it waits for pages, or QEMU slows it down.
  void slow_down(std::size_t host, std::size_t vm, std::int64_t pct);
  /// CPU that the host spends on migrations from now on.
  void spend_on_moving(std::size_t host, Ucores cpu);
  void vanish(std::size_t host, std::size_t vm);
  /// The VM ends on this host. If it is defined there, it can be started again.
  void end(std::size_t host, std::size_t vm, actors::ports::ShutoffReason how);
  void define(std::size_t host, std::size_t vm);
  void undefine(std::size_t host, std::size_t vm);
  void mark_for_autostart(std::size_t vm) { vms_[vm].model.autostart = true; }
  /// The VM gets another name, size or labels.
  void remodel(std::size_t vm, VmModel model);
  void rename(std::size_t vm, std::string name) { vms_[vm].model.name = std::move(name); }
  actors::ports::VmSnapshots& snapshots(std::size_t vm) { return vms_[vm].snapshots; }
  /// The content of a local file, such as the state of a TPM. Empty: there is no such file.
  std::string& file_on(std::size_t host, const std::string& path) {
    return hosts_[host].files[path];
  }
  void set_busy(std::size_t host, std::size_t vm, bool busy);
  /// Call this after the VM is paused.
  void note_io_error(std::size_t host, std::size_t vm) { find_domain(host, vm)->io_error = true; }
  void set_backed_up(std::size_t host, std::size_t vm, bool backed_up);
  void wish(std::size_t vm, Wish wish);
  void lose(std::size_t vm) { vms_[vm].lost = true; }
  void announce(std::size_t host, std::size_t vm, actors::ports::DomainEvent domain_event);

  // What the hardware does. suspend() affects only an awake host, and resume() only a sleeping one.
  void suspend(std::size_t host, bool hangs = false);
  void resume(std::size_t host);
  void reboot(std::size_t host);
  /// Ends a shutdown that suspend() has begun with `hangs`.
  void finish_shutdown(std::size_t host);
  /// The host loses power, and its VMs are lost. Their definitions stay on its disk.
  void crash(std::size_t host);
  /// The host runs again after a crash, without VMs.
  void boot(std::size_t host);

 private:
  void bring_up_to_date(Host& host);
  std::int64_t serve(Domain& domain, std::int64_t ms);
  void share(Host& host);
  Ucores waits(const Domain& domain) const;
  /// Divides `max` among the host's VMs. Returns the sum that they get.
  Ucores squeeze(Host& host, Ucores max);
  void follow_load(std::size_t vm);
  // These are in world_memory.cpp.
  void follow_needs(std::size_t vm, std::size_t step);
  void stir(std::size_t vm);
  void run_guests();
  void run_guest(Domain& domain);
  void kill_if_full(std::size_t host);
  // These are in world_swap.cpp.
  Kib swappable(const Domain& domain) const;
  void write_to_swap(std::size_t host, Domain& domain, Kib amount, std::int64_t wrong_pct);
  void begin_in_swap(std::size_t host);
  void swap_if_full(std::size_t host);
  Kib swap_excess(std::size_t host, bool respects_protection);
  void read_from_swap(std::size_t host);
  void churn();

  void write_to_disks(std::size_t host, std::size_t vm);
  void forget_ends(std::size_t host);
  void set_power(std::size_t host, HostPower power);
  void set_power_after(Duration delay, std::size_t host, HostPower power);
  Domain* find_domain(std::size_t host, std::size_t vm);
  void leaves(std::size_t host, const Domain& domain);

  reactor::Scheduler& loop_;
  const Duration loads_end_;
  const bool oom_killer_;
  const Kib qemu_memory_, own_memory_;
  std::set<std::size_t> restless_;  ///< VMs whose memory may change in the next second
  bool has_local_disks_ = false;
  bool churns_ = false;  ///< the timer of churn() runs
  std::vector<Host> hosts_;
  std::vector<Vm> vms_;
  Totals totals_;
  std::map<HostId, std::size_t> host_at_;
  std::vector<std::size_t> lost_writes_;
  std::vector<WorldListener*> listeners_;
  std::int64_t runs_ = 0;  ///< domains that have begun
};

}  // namespace drivers::sim
