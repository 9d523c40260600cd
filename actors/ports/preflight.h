// What a VM needs of a host, and what a host offers: facts for the preflight
// (actors/migration/preflight.h).
//
// Plain data. The controller asks libvirt for most facts. Facts that only the host itself can see
// come in its agent's info (HostFacts). Source: design.md §7, libvirt.md §1.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <vector>

#include "actors/base/fields.h"
#include "actors/ports/binding.h"
#include "actors/ports/disks.h"
#include "actors/ports/labels.h"
#include "actors/ports/memory.h"

namespace actors::ports {

using namespace std::string_view_literals;

/// Why a VM cannot leave its host, whatever the target is.
enum class BlockerKind {
  host_device,         ///< PCI, USB, mediated, vDPA, TPM
  vhost_user,          ///< interface or disk served by a process of the host
  local_disk,          ///< an NVMe disk, a local NBD server, or a disk that libvirt does not know
  host_folder,         ///< virtiofs, 9p
  shared_memory,       ///< ivshmem, NVDIMM and other memory devices
  file_memory,         ///< memory backed by a file: no postcopy
  gigantic_pages,      ///< huge pages of 1 GiB or more: no postcopy
  encrypted_memory,    ///< AMD SEV or Intel TDX
  cpu_not_migratable,  ///< a setting such as <cpu migratable='off'>
  other_manager,       ///< software that would start the VM again at its old place
  not_migratable,      ///< any other setting for which libvirt or QEMU refuses a migration
  faulty_label,        ///< its owner probably meant to forbid something
};
constexpr auto names(BlockerKind) {
  return std::array{"host_device"sv,    "vhost_user"sv,       "local_disk"sv,
                    "host_folder"sv,    "shared_memory"sv,    "file_memory"sv,
                    "gigantic_pages"sv, "encrypted_memory"sv, "cpu_not_migratable"sv,
                    "other_manager"sv,  "not_migratable"sv,   "faulty_label"sv};
}
constexpr bool allows_precopy(BlockerKind kind) {
  return kind == BlockerKind::file_memory || kind == BlockerKind::gigantic_pages;
}

struct Blocker {
  BlockerKind kind = BlockerKind::host_device;
  std::string what;  ///< for people: "host device (pci)"
  static void fields(auto& archive, auto& self) { archive("kind", self.kind)("what", self.what); }
  friend bool operator==(const Blocker&, const Blocker&) = default;
};

/// A CPU model of VMs. Many VMs have the same one, so each model is checked only once.
struct GuestCpu {
  CpuId id;          ///< a hash of the other fields
  std::string virt;  ///< kvm, qemu
  std::string arch;
  std::string xml;       ///< <cpu>, as libvirt compares it
  bool of_host = false;  ///< the VM uses its host's CPU model (host-passthrough)
  static void fields(auto& archive, auto& self) {
    archive("id", self.id)("virt", self.virt)("arch", self.arch)("xml", self.xml);
    archive("of_host", self.of_host);
  }
};

/// What a VM needs from a host, according to its domain XML.
struct VmRequirements {
  VmId vm;
  std::string name;
  Kib memory;  ///< maximum
  std::string virt, arch, machine;
  std::optional<CpuId> cpu;  ///< none: QEMU's default, or the model is not known
  std::optional<Binding> binding{};
  std::vector<Blocker> blockers;
  std::vector<std::string> labels{};  ///< <nemuri:labels> of its metadata, for the operator's rules
  /// True: the VM's start or migration allocates all its memory, even if the guest uses little.
  std::optional<bool> fills_memory{};
  /// True: its memory cannot go to swap, or nemuri could not measure it there.
  std::optional<bool> pins_memory{};
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("name", self.name)("memory_kib", self.memory)("virt", self.virt);
    archive("arch", self.arch)("machine", self.machine)("cpu", self.cpu);
    archive("binding", self.binding)("blockers", self.blockers);
    archive("labels", self.labels)("fills_memory", self.fills_memory);
    archive("pins_memory", self.pins_memory);
  }
};

/// Why a label of the VM does not count, as in fault_of_labels(). None: all labels count.
inline std::optional<std::string> label_fault(const VmRequirements& vm) {
  for (const Blocker& blocker : vm.blockers)
    if (blocker.kind == BlockerKind::faulty_label) return blocker.what;
  return fault_of_labels(vm.labels);
}

/// A kind of guest that a host can run: virtualization type, architecture and machine types.
struct GuestKind {
  std::string virt, arch;
  std::vector<std::string> machines;  ///< sorted, aliases too
  friend bool operator==(const GuestKind&, const GuestKind&) = default;
  static void fields(auto& archive, auto& self) {
    archive("virt", self.virt)("arch", self.arch)("machines", self.machines);
  }
};

struct FreePages {
  Kib size;
  std::int64_t free = 0;
  friend bool operator==(const FreePages&, const FreePages&) = default;
  static void fields(auto& archive, auto& self) {
    archive("size_kib", self.size)("free", self.free);
  }
};

struct DefinedDomain {
  VmId vm;
  std::string name;
  bool persistent = true;  ///< false: not defined; left over from a start that never finished
  bool saved = false;      ///< the next start there loads the memory of an earlier run
  friend bool operator==(const DefinedDomain&, const DefinedDomain&) = default;
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("name", self.name)("persistent", self.persistent);
    archive("saved", self.saved);
  }
};

/// A version of libvirt or QEMU without its last number.
constexpr std::int64_t release_of(std::int64_t version) {
  return version / 1'000;
}

/// What libvirt reports about a host. Version 9.0.0 is 9'000'000.
struct HostCapabilities {
  std::int64_t libvirt_version = 0, qemu_version = 0;
  std::string uuid;  ///< libvirt's UUID of the host
  Kib memory, free;  ///< total and unused RAM; caches do not count as free
  std::vector<GuestKind> guests;
  std::vector<FreePages> huge_pages;   ///< by size
  std::vector<DefinedDomain> defined;  ///< domains on the host that do not run
  friend bool operator==(const HostCapabilities&, const HostCapabilities&) = default;
  static void fields(auto& archive, auto& self) {
    archive("libvirt_version", self.libvirt_version)("qemu_version", self.qemu_version);
    archive("uuid", self.uuid)("memory_kib", self.memory)("free_kib", self.free);
    archive("guests", self.guests)("huge_pages", self.huge_pages)("defined", self.defined);
  }
};

/// Whether a host can run a VM's CPU model, according to the host's libvirt.
enum class CpuFit { identical, superset, incompatible, unknown };
constexpr auto names(CpuFit) {
  return std::array{"identical"sv, "superset"sv, "incompatible"sv, "unknown"sv};
}

struct CpuVerdict {
  CpuId cpu;
  CpuFit fit = CpuFit::unknown;
  std::string why;  ///< libvirt's explanation, if the CPU does not fit
  friend bool operator==(const CpuVerdict&, const CpuVerdict&) = default;
  static void fields(auto& archive, auto& self) {
    archive("cpu", self.cpu)("fit", self.fit)("why", self.why);
  }
};

/// Questions to a host's libvirt: about the host, these VMs, and whether it can run these CPUs.
struct InspectCall {
  HostId host;
  std::vector<VmId> vms;
  std::vector<GuestCpu> cpus;
  /// Only for `nemuri doctor`: asks for the best CPU model that has nothing which one of these
  /// models lacks. An empty list stands for the host's own CPU.
  std::optional<std::vector<GuestCpu>> baseline_of{};
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("vms", self.vms)("cpus", self.cpus);
    archive("baseline_of", self.baseline_of);
  }
};

/// nemuri checks at most this many CPU models for the VMs of one host. For others, only libvirt
/// checks, when the migration begins.
constexpr std::size_t kMaxCpus = 32;

struct Inspection {
  HostCapabilities capabilities;
  std::vector<VmRequirements> vms;     ///< the requested VMs that are on the host
  std::vector<GuestCpu> cpus;          ///< CPU models of these VMs, each once
  std::vector<CpuVerdict> fits;        ///< one for each requested CPU
  std::optional<GuestCpu> baseline{};  ///< see InspectCall; none: libvirt has found no such model
  static void fields(auto& archive, auto& self) {
    archive("capabilities", self.capabilities)("vms", self.vms)("cpus", self.cpus);
    archive("fits", self.fits)("baseline", self.baseline);
  }
};

/// Who may use userfaultfd. A postcopy's target needs it. `device`: root, and a QEMU to which
/// libvirt gives /dev/userfaultfd.
enum class Userfaultfd { none, root, device, everybody };
constexpr auto names(Userfaultfd) {
  return std::array{"none"sv, "root"sv, "device"sv, "everybody"sv};
}

enum class ClockState { unknown, free_running, synchronized };
constexpr auto names(ClockState) {
  return std::array{"unknown"sv, "free_running"sv, "synchronized"sv};
}

/// The ports for incoming migrations, unless qemu.conf sets others.
inline constexpr std::int64_t kFirstPort = 49'152, kLastPort = 49'215;

inline constexpr const char* kControllerDuty = "nemuri controller";

/// A gateway or storage server on a host's network. If the controller reaches it, but not the host,
/// the fault is not the controller's own connection. Source: design.md §15.
struct Witness {
  static constexpr std::size_t kMax = 4;  ///< of one host
  std::string address;                    ///< IPv4
  std::int64_t port = 0;                  ///< TCP; a refusal is an answer, too
  friend auto operator<=>(const Witness&, const Witness&) = default;
  static void fields(auto& archive, auto& self) {
    archive("address", self.address)("port", self.port);
  }
};
inline constexpr reactor::Duration kWitnessTimeout{4'000};

/// The settings that decide how much power the CPUs of an idle host use. The names are those of
/// Linux (Documentation/admin-guide/pm). An empty text means that the host has no such setting.
struct CpuPower {
  std::string frequency_driver{};    ///< of cpufreq, such as "intel_pstate"
  std::string governor{};            ///< of cpufreq
  std::string energy_preference{};   ///< the hint for a CPU that chooses its own frequency
  bool has_fixed_frequency = false;  ///< the lowest allowed frequency was raised to the highest
  /// The idle states that save much more than C1: how many Linux knows, and how many it may use.
  std::int64_t deep_states = 0, enabled_deep_states = 0;
  std::string idle_option{};    ///< options of the kernel that limit idle states: "idle=poll"
  std::string tuned_profile{};  ///< only while tuned runs; several are separated by spaces
  friend bool operator==(const CpuPower&, const CpuPower&) = default;
  static void fields(auto& archive, auto& self) {
    archive("frequency_driver", self.frequency_driver)("governor", self.governor);
    archive("energy_preference", self.energy_preference);
    archive("has_fixed_frequency", self.has_fixed_frequency)("deep_states", self.deep_states);
    archive("enabled_deep_states", self.enabled_deep_states)("idle_option", self.idle_option);
    archive("tuned_profile", self.tuned_profile);
  }
};

/// How the QEMUs of a host encrypt a migration that arrives. Source: tools/agent/migration_tls.h.
enum class TlsKind {
  rsa,    ///< TLS 1.2 with RSA key exchange, by a key that the host replaces each hour
  tls12,  ///< TLS 1.2 with an ephemeral key. It uses TLS 1.2 as a source, too
  tls13,  ///< TLS 1.3 with an ephemeral key, unless the source is `tls12`. QEMU may crash with it
};
constexpr auto names(TlsKind) {
  return std::array{"rsa"sv, "tls12"sv, "tls13"sv};
}

struct MigrationTls {
  TlsKind kind = TlsKind::rsa;
  bool allows_rsa = true;              ///< its crypto policy lets it send a VM to an `rsa` host
  std::optional<std::string> fault{};  ///< why a handshake with its own certificates fails
  friend bool operator==(const MigrationTls&, const MigrationTls&) = default;
  static void fields(auto& archive, auto& self) {
    archive("kind", self.kind)("allows_rsa", self.allows_rsa)("fault", self.fault);
  }
};

/// What only the host's agent can see.
struct HostFacts {
  std::int64_t version = 2;  ///< from version 2, the agent answers probes
  Userfaultfd userfaultfd = Userfaultfd::none;
  std::string qemu_user;  ///< `user` in qemu.conf; empty: not set there, or not readable
  std::int64_t first_port = kFirstPort, last_port = kLastPort;  ///< ports for incoming migrations
  std::optional<bool> address_here;  ///< the migration address belongs to this host
  ClockState clock = ClockState::unknown;
  /// Services that the host runs for other machines, such as "ceph-osd".
  std::vector<std::string> duties{};
  /// Other programs that listen on the network, and containers. They do not keep the host awake.
  std::vector<std::string> services{};
  /// The names of its storage pools and networks, by their UUIDs.
  std::map<std::string, std::string> objects{};
  std::optional<std::vector<std::string>> storage_pools{};  ///< the UUIDs of those among them
  /// The host's UUID, from the agent's own libvirt. None: not known.
  std::optional<std::string> machine{};
  /// The host has S3, or a suspend command. None: not known.
  std::optional<bool> can_suspend{};
  /// Whether the manager's configuration on the host permits postcopy. None: the agent finds none.
  std::optional<bool> manager_postcopy{};
  /// The speed of the network card for migrations, in Mbit/s. None: Linux does not tell it.
  std::optional<std::int64_t> link_mbit{};
  /// True: QEMU has a certificate of the pool, so it can encrypt migrations.
  std::optional<bool> migration_tls{};
  /// The IP addresses from which it may connect to other hosts.
  std::optional<std::vector<std::string>> addresses{};
  /// The revision of the pool's access list that it has installed. None: it has not joined.
  std::optional<std::string> access_list{};
  /// None: the agent measures only a cgroup.
  std::optional<MemoryLayout> memory_layout{};
  /// Equal on hosts with the same generation of CPU: "GenuineIntel 6/85/7". None: not known.
  std::optional<std::string> cpu_kind{};
  /// `lock_manager` in qemu.conf: "lockd" or "sanlock". None: libvirt itself locks no disks.
  std::optional<std::string> lock_manager{};
  /// Writable shared mounts on which other hosts may not see QEMU's locks, such as those of NFSv3.
  /// None: the host has no such mount.
  std::optional<std::vector<std::string>> lockless_mounts{};
  static constexpr std::size_t kMaxLocklessMounts = 16;
  /// None: the host is a VM, or has no x86 CPU.
  std::optional<CpuPower> cpu_power{};
  std::optional<std::vector<Witness>> witnesses{};
  /// Shared mounts that the agent has seen or that fstab names, and that are missing or do not
  /// work, each with the cause.
  std::optional<std::map<std::string, std::string>> lost_mounts{};
  static constexpr std::size_t kMaxLostMounts = 16;
  /// More about `migration_tls`. None: the agent is older, and its certificate is for `rsa`.
  std::optional<MigrationTls> tls{};
  /// None: the agent is older, and takes no MemoryPlan.
  std::optional<SwapSpace> swap{};
  /// The paths of the volumes in its storage pools on local disks. None: it has no such volume.
  std::optional<std::vector<std::string>> local_volumes{};
  static constexpr std::size_t kMaxLocalVolumes = 128;
  std::optional<DiskRoom> copier{};  ///< none: the host cannot copy local disks
  static void fields(auto& archive, auto& self) {
    archive("v", self.version)("userfaultfd", self.userfaultfd)("qemu_user", self.qemu_user);
    archive("first_port", self.first_port)("last_port", self.last_port);
    archive("address_here", self.address_here)("clock", self.clock)("duties", self.duties);
    archive("machine", self.machine)("can_suspend", self.can_suspend);
    archive("manager_postcopy", self.manager_postcopy)("services", self.services);
    archive("objects", self.objects)("link_mbit", self.link_mbit);
    archive("memory_layout", self.memory_layout)("cpu_kind", self.cpu_kind);
    archive("migration_tls", self.migration_tls)("addresses", self.addresses);
    archive("access_list", self.access_list)("lock_manager", self.lock_manager);
    archive("lockless_mounts", self.lockless_mounts)("cpu_power", self.cpu_power);
    archive("witnesses", self.witnesses)("lost_mounts", self.lost_mounts);
    archive("tls", self.tls)("swap", self.swap)("local_volumes", self.local_volumes);
    archive("storage_pools", self.storage_pools)("copier", self.copier);
  }
  friend bool operator==(const HostFacts&, const HostFacts&) = default;
};

}  // namespace actors::ports
