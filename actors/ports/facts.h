// Data from outside: samples, host info and replies of agents, events and states of domains.
//
// Drivers and simulations make these structs. The reconciler takes them as inputs of a turn, and
// the journal records them with fields(). Source: design.md §5, §7; libvirt.md on domain events.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/ports/memory.h"
#include "actors/ports/preflight.h"
#include "actors/ports/probe.h"

namespace actors::ports {

using namespace std::string_view_literals;

/// Network and disk I/O of a VM or host, in bytes per second. 0 can also mean "not measured".
struct Io {
  std::int64_t net_in = 0, net_out = 0, disk_read = 0, disk_write = 0;
  friend bool operator==(const Io&, const Io&) = default;
  static void fields(auto& archive, auto& self) {
    archive("net_in", self.net_in)("net_out", self.net_out)("disk_read", self.disk_read);
    archive("disk_write", self.disk_write);
  }
};
struct IoKind {
  const char* name;
  std::int64_t Io::* field;
};
inline constexpr std::array<IoKind, 4> kIoKinds{{{"net_in", &Io::net_in},
                                                 {"net_out", &Io::net_out},
                                                 {"disk_read", &Io::disk_read},
                                                 {"disk_write", &Io::disk_write}}};

/// What one VM or host used during one sample.
struct Use {
  Mcores cpu;
  Kib memory;
  Mcores cpu_wait{};  ///< only for VMs: CPU that the VM wanted and had to wait for
  Io io{};            ///< an average over several samples
  friend bool operator==(const Use&, const Use&) = default;
};

/// How a guest writes its memory, as its host's agent last measured it.
struct GuestWrites {
  Kib per_core_s{};   ///< what it changes in one second of CPU time; 0: not measured
  Kib working_set{};  ///< what it has changed in half a minute; 0: not measured
  friend bool operator==(const GuestWrites&, const GuestWrites&) = default;
  static void fields(auto& archive, auto& self) {
    archive("dirty_kib_per_core_s", self.per_core_s)("working_set_kib", self.working_set);
  }
};

struct VmSample {
  VmId vm;
  Use use;
  std::int32_t vcpus = 1;
  GuestMemory guest{};
  GuestWrites writes{};
};

/// One second of one host: an entry of its stream `stats:H`.
struct HostSample {
  HostId host;
  BootId boot;
  std::int64_t seq = 0;       ///< counts from 1 at the agent's start
  std::int64_t revision = 0;  ///< HostInfo::revision of the agent's latest host info
  reactor::Duration t{};      ///< BOOTTIME of `boot` at the sample's end
  reactor::Duration wall{};   ///< since 1970; for people only
  reactor::Duration dt{};     ///< duration of the sample, 1 s
  Use use;
  std::vector<VmSample> vms;
  MemoryPressure pressure = MemoryPressure::none;
};

/// One VM in the list that a host's agent reports.
struct InventoryVm {
  VmId vm;
  std::string name;
  std::int32_t vcpus = 1;
  Kib max_memory;
  std::optional<std::string> unmovable;  ///< why it can't be moved; none: it can
  Attachments attachments{};
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("name", self.name)("vcpus", self.vcpus);
    archive("max_memory_kib", self.max_memory)("unmovable", self.unmovable);
    archive("attachments", self.attachments);
  }
  friend bool operator==(const InventoryVm&, const InventoryVm&) = default;
};

enum class AgentState {
  up,
  down,    ///< the host goes to sleep, as a controller asked
  stopped  ///< somebody has stopped the agent, or shuts the host down
};
constexpr auto names(AgentState) {
  return std::array{"up"sv, "down"sv, "stopped"sv};
}

/// Formats an address for a URI, or for use before a port: IPv6 gets brackets.
inline std::string in_uri(const std::string& address) {
  return address.contains(':') ? '[' + address + ']' : address;
}

/// The URI to which QEMU sends a VM's memory.
inline std::string migration_uri(const std::string& address) {
  return "tcp://" + in_uri(address);
}

/// An agent repeats its info after this number of samples, because another agent that was started
/// with the wrong host name may have overwritten the host info.
inline constexpr std::int64_t kInfoEvery = 30;

/// What an agent reports about its host, in the Redis hash `host:H`. The agent writes it at its
/// start, after each resume, whenever its VMs or facts change, and every kInfoEvery samples.
struct HostInfo {
  HostId host;
  BootId boot;
  AgentState state = AgentState::up;
  std::int64_t revision = 0;     ///< BOOTTIME in ms; grows with each new info, not with a repeat
  reactor::Duration up_since{};  ///< BOOTTIME of the last start or resume
  Mcores capacity;
  std::optional<std::int64_t> cores;  ///< online cores; none: the agent does not report them
  Kib memory;
  /// IP address or name by which the other machines reach this host.
  std::string address;
  /// The host's address on the migration network. Empty: libvirt chooses.
  std::string migration_address;
  std::string version;     ///< of the agent
  std::int64_t epoch = 0;  ///< the highest epoch that the agent has seen in a command
  std::vector<InventoryVm> vms;
  std::optional<HostFacts> facts;  ///< none: they were not valid
  /// VMs that libvirt would have started at this boot, and that have not run here since. An agent
  /// also writes an empty list, because Redis would keep the old one.
  std::optional<std::vector<VmId>> autostart{};
  std::vector<VmUse> uses{};
  /// The records of its copier, sorted by VM. None: the agent is older than the copier.
  std::optional<std::vector<DiskRecord>> disks{};
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("boot", self.boot)("state", self.state)("revision", self.revision);
    archive("up_since_ms", self.up_since)("capacity_mcores", self.capacity);
    archive("cores", self.cores)("memory_kib", self.memory);
    archive("address", self.address)("migration_address", self.migration_address);
    archive("version", self.version)("epoch", self.epoch)("vms", self.vms);
    archive("facts", self.facts)("autostart", self.autostart)("uses", self.uses);
    archive("disks", self.disks);
  }
};

/// None if the agent has not reported the layout.
inline const std::optional<MemoryLayout>& layout_of(const HostInfo* info) {
  static const std::optional<MemoryLayout> kUnknown;
  return info && info->facts ? info->facts->memory_layout : kUnknown;
}

/// Empty if the agent has not reported the kind.
inline std::string_view cpu_kind_of(const HostInfo* info) {
  if (!info || !info->facts || !info->facts->cpu_kind) return {};
  return *info->facts->cpu_kind;
}

/// True if `machine` (a host UUID from libvirt) is surely not the host that sent this host info.
inline bool is_other_machine(const HostInfo& info, const std::string& machine) {
  const std::string own = info.facts ? info.facts->machine.value_or("") : "";
  return !own.empty() && !machine.empty() && own != machine;
}

enum class ReplyKind { accepted, refused, going_down, resumed, starting };
constexpr auto names(ReplyKind) {
  return std::array{"accepted"sv, "refused"sv, "going_down"sv, "resumed"sv, "starting"sv};
}

enum class RefusalKind { none, in_use, stale_command, unable, not_now, person, too_late };
constexpr auto names(RefusalKind) {
  return std::array{"none"sv,    "in_use"sv, "stale_command"sv, "unable"sv,
                    "not_now"sv, "person"sv, "too_late"sv};
}

/// An agent's answer to a command: an entry of its host's stream `replies:H`.
struct Reply {
  HostId host;
  CommandId command;
  ReplyKind kind = ReplyKind::accepted;
  /// in_use: a domain runs, arrives or leaves on the host. not_now: libvirt does not answer, or the
  /// host's duties have changed since its last info. person: somebody works at a terminal, or has
  /// an image open. too_late: a domain has arrived, but the host falls asleep anyway.
  RefusalKind refusal = RefusalKind::none;
  std::string detail;                  ///< why the agent refused, for people
  reactor::Duration slept{};           ///< in `resumed`: how long the host slept
  std::optional<VmId> vm{};            ///< the VM that the command named, if any
  std::optional<ProbeResult> probe{};  ///< in `accepted`: the answer to a probe
  /// In `starting`, which answers no command: libvirt's hook asks whether this VM may start.
  std::optional<InventoryVm> start{};
  std::optional<DiskAnswer> disks{};  ///< in `accepted`: how far an order for the copier is
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("command", self.command)("reply", self.kind);
    archive("refusal", self.refusal)("detail", self.detail)("slept_ms", self.slept)("vm", self.vm);
    archive("probe", self.probe)("start", self.start)("disks", self.disks);
  }
};

/// An event of libvirt about a domain on one host. libvirt.md §1 lists the usual sequences.
enum class DomainEvent {
  started,                 ///< booted or restored here, not by a migration
  arriving,                ///< Started Migrated: a target process exists
  suspended_migrating,     ///< Suspended Migrated: the source has stopped executing
  suspended_postcopy,      ///< source: the VM has switched to postcopy; never abort now
  postcopy_failed_source,  ///< Suspended Post-copy Error
  resumed_postcopy,        ///< the VM runs on the target, but pages are still missing
  postcopy_failed_target,  ///< Resumed Post-copy Error
  resumed_migrated,        ///< the VM runs on the target and has all its memory
  stopped_migrated,        ///< source: its copy was removed
  stopped_failed,          ///< target: its incomplete copy is gone
  shut_down,               ///< the guest shut down, by itself or on request
  destroyed,               ///< destroyed by hand, or by libvirt on a target that lost the source
  saved,                   ///< saved to a file, or by managedsave
  crashed,                 ///< its QEMU died
  stopped,                 ///< stopped for any other reason
  suspended,               ///< paused by an operator or an I/O error, even during a migration
  resumed,
  changed,  ///< redefined, or any other event that may change the inventory
};
constexpr auto names(DomainEvent) {
  return std::array{"started"sv,
                    "arriving"sv,
                    "suspended_migrating"sv,
                    "suspended_postcopy"sv,
                    "postcopy_failed_source"sv,
                    "resumed_postcopy"sv,
                    "postcopy_failed_target"sv,
                    "resumed_migrated"sv,
                    "stopped_migrated"sv,
                    "stopped_failed"sv,
                    "shut_down"sv,
                    "destroyed"sv,
                    "saved"sv,
                    "crashed"sv,
                    "stopped"sv,
                    "suspended"sv,
                    "resumed"sv,
                    "changed"sv};
}

struct EventReport {
  HostId host;
  VmId vm;
  DomainEvent domain_event = DomainEvent::changed;
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("vm", self.vm)("domain_event", self.domain_event);
  }
};

/// The state of a domain on one host (virDomainGetState with its reason).
enum class DomainState {
  absent,
  running,
  running_canceled,  ///< its migration failed, and libvirt let it run again
  running_migrated,  ///< the VM has migrated here and has all its memory
  running_postcopy,  ///< the VM runs here, but pages are still missing
  running_postcopy_failed,
  paused_migrating,  ///< incoming, before it runs; or outgoing, just before the switch
  paused_postcopy,   ///< source: the VM has switched to the target
  paused_postcopy_failed,
  paused,
  shutting_down,  ///< will be gone in a moment: the guest shuts down, or its migration ends
  shut_off,
};
constexpr auto names(DomainState) {
  return std::array{"absent"sv,           "running"sv,          "running_canceled"sv,
                    "running_migrated"sv, "running_postcopy"sv, "running_postcopy_failed"sv,
                    "paused_migrating"sv, "paused_postcopy"sv,  "paused_postcopy_failed"sv,
                    "paused"sv,           "shutting_down"sv,    "shut_off"sv};
}

/// True if the complete VM is on this host, running or paused.
constexpr bool runs_here(DomainState state) {
  using enum DomainState;
  return state == running || state == running_canceled || state == running_migrated ||
         state == paused;
}
/// True if the VM uses CPU on this host.
constexpr bool executes(DomainState state) {
  return state == DomainState::running_postcopy ||
         (runs_here(state) && state != DomainState::paused);
}
/// True if libvirt has noticed that the postcopy of this domain broke.
constexpr bool is_failed(DomainState state) {
  return state == DomainState::paused_postcopy_failed ||
         state == DomainState::running_postcopy_failed;
}
/// True if the domain is one end of an unfinished migration. For an exception, see is_restored().
constexpr bool is_part(DomainState state) {
  using enum DomainState;
  return state == paused_migrating || state == paused_postcopy || state == paused_postcopy_failed ||
         state == running_postcopy || state == running_postcopy_failed;
}
constexpr bool is_gone(DomainState state) {
  return state == DomainState::absent || state == DomainState::shut_off;
}

/// Why a domain that is defined does not run.
enum class ShutoffReason { unknown, shut_down, destroyed, crashed, saved, migrated };
constexpr auto names(ShutoffReason) {
  return std::array{"unknown"sv, "shut_down"sv, "destroyed"sv,
                    "crashed"sv, "saved"sv,     "migrated"sv};
}

/// True if the domain was shut down, destroyed or saved, or if it crashed.
constexpr bool is_intentional(ShutoffReason how) {
  return how != ShutoffReason::unknown && how != ShutoffReason::migrated;
}

/// Describes the shutoff reason in words, for messages.
constexpr std::string_view words_of(ShutoffReason ending) {
  switch (ending) {
    case ShutoffReason::shut_down: return "shut down"sv;
    case ShutoffReason::destroyed: return "destroyed by you or another program"sv;
    case ShutoffReason::saved: return "saved by you or another program"sv;
    case ShutoffReason::crashed: return "its QEMU crashed"sv;
    case ShutoffReason::migrated: return "migrated by you or another program"sv;
    case ShutoffReason::unknown: break;
  }
  return ""sv;
}

/// What libvirt is busy with on a domain.
enum class Job {
  none,
  migration,  ///< an incoming or outgoing migration, begun by nemuri or by others
  other       ///< a save, dump, snapshot, backup or block job
};
constexpr auto names(Job) {
  return std::array{"none"sv, "migration"sv, "other"sv};
}

struct DomainStatus {
  VmId vm;
  /// libvirt's domain ID on this host. It changes each time the VM starts or migrates here.
  std::int64_t domain_id = 0;
  DomainState state = DomainState::absent;
  ShutoffReason shutoff = ShutoffReason::unknown;  ///< only if the domain is shut off
  /// Only if the domain is shut off: libvirt has saved memory, which the next start would load.
  /// None: not known.
  std::optional<bool> has_memory{};
  Job job = Job::none;
  std::string name{};  ///< this field and those below are empty or 0 if the domain is absent
  std::int32_t vcpus = 0;
  Kib max_memory{};
  /// The host whose agent has paused the VM for lack of memory (design.md §13). This is still set
  /// for a moment when the VM runs again.
  std::optional<HostId> paused_on{};
  std::optional<bool> io_error{};  ///< true: QEMU has paused the VM, because a disk has failed
  /// Only if the domain is shut off, and was asked for alone: the binding of its next start.
  std::optional<Binding> binding{};
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("domain_id", self.domain_id)("state", self.state);
    archive("shutoff", self.shutoff)("has_memory", self.has_memory)("job", self.job);
    archive("name", self.name)("vcpus", self.vcpus)("max_memory_kib", self.max_memory);
    archive("paused_on", self.paused_on)("io_error", self.io_error)("binding", self.binding);
  }
};

/// True if the VM is paused because this host, where it still is, has run out of memory.
inline bool waits_for_memory(const DomainStatus& status, const HostId& host) {
  return status.state == DomainState::paused && status.paused_on == host;
}

/// Guesses `saved` if the reason is unknown and libvirt has saved memory of the VM. libvirtd
/// forgets the reason at a restart. The guess is no proof that the memory is up to date.
inline ShutoffReason likely_shutoff(const DomainStatus& status) {
  return status.shutoff == ShutoffReason::unknown && status.has_memory == true
             ? ShutoffReason::saved
             : status.shutoff;
}

/// If a paused VM is saved and restored, libvirt reports it as migrating. This detects that.
constexpr bool is_restored(const DomainStatus& status) {
  return status.state == DomainState::paused_migrating && status.job == Job::none;
}

/// A consistent list of all domains of one host.
struct HostDomains {
  std::string machine;  ///< the UUID by which libvirt tells hosts apart; empty: it has none
  std::vector<DomainStatus> domains;
};

/// Statistics of a running precopy, from virDomainGetJobStats() on its source.
struct MigrationProgress {
  std::int64_t pass = 0;  ///< from 1; with auto-converge, QEMU 10 counts one at least each 5 s
  Kib sent{};             ///< in all passes together
  Kib remaining{};        ///< of this pass
  Kib dirty_s{};          ///< what the guest changed in each second of the pass before
  std::int64_t throttle_pct = 0;  ///< the share of its CPU that auto-converge takes from the guest
  /// Set while QEMU only mirrors local disks: what it has sent of them. All else is 0 then.
  std::optional<Kib> mirrored{};
  static void fields(auto& archive, auto& self) {
    archive("pass", self.pass)("sent_kib", self.sent)("remaining_kib", self.remaining);
    archive("dirty_kib_s", self.dirty_s)("throttle_pct", self.throttle_pct);
    archive("mirrored_kib", self.mirrored);
  }
};

/// Statistics of a completed migration, from the event on its source. -1: unknown.
struct MigrationStats {
  HostId source;
  VmId vm;
  reactor::Duration total{};
  std::int64_t bytes = -1;
  std::int64_t page_requests = -1;  ///< pages that the target requested during postcopy
  std::int64_t dirty_pages_s = -1;  ///< dirty rate of the last pass
  std::int64_t passes = -1;         ///< precopy passes over the memory
  static void fields(auto& archive, auto& self) {
    archive("source", self.source)("vm", self.vm)("total_ms", self.total)("bytes", self.bytes);
    archive("page_requests", self.page_requests)("dirty_pages_s", self.dirty_pages_s);
    archive("passes", self.passes);
  }
};

}  // namespace actors::ports
