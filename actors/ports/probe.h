// What a VM's definition names on its host, and what a host's agent finds when it probes that.
//
// Agents only report facts. actors/migration/resources.h compares the facts of two hosts.
// Source: design.md §7 "The target check".
#pragma once

#include <algorithm>

#include "actors/base/fields.h"

namespace actors::ports {

using namespace std::string_view_literals;

/// The comments give the form of Resource::id.
enum class ResourceKind {
  file,             ///< path of a file or block device whose content the guest sees
  volume,           ///< POOL/VOLUME of libvirt
  server,           ///< HOST:PORT,HOST:PORT,... of a network disk; one of them must answer
  network,          ///< name of a libvirt network
  interface,        ///< name of a bridge, or of the network card below a macvtap
  user_network,     ///< type of an <interface> that QEMU or a script connects, such as "user"
  emulator,         ///< path of QEMU; stands for its ROM files, too
  firmware,         ///< path of a UEFI image or ROM
  path,             ///< path of a folder, socket, program or CPU that only has to exist
  secret,           ///< UUID or usage of a libvirt secret
  filter,           ///< name of a libvirt network filter
  security_driver,  ///< "apparmor" or "selinux"
  address,          ///< IP address that QEMU listens on
};
constexpr auto names(ResourceKind) {
  return std::array{"file"sv,         "volume"sv,          "server"sv,   "network"sv, "interface"sv,
                    "user_network"sv, "emulator"sv,        "firmware"sv, "path"sv,    "secret"sv,
                    "filter"sv,       "security_driver"sv, "address"sv};
}
constexpr bool is_storage(ResourceKind kind) {
  return kind == ResourceKind::file || kind == ResourceKind::volume || kind == ResourceKind::server;
}
constexpr bool is_network(ResourceKind kind) {
  return kind == ResourceKind::network || kind == ResourceKind::interface ||
         kind == ResourceKind::user_network;
}
/// True if many VMs name the same resource. It is then its own backend (ResourceStatus).
constexpr bool is_backend(ResourceKind kind) {
  return is_network(kind) || kind == ResourceKind::server || kind == ResourceKind::secret ||
         kind == ResourceKind::filter || kind == ResourceKind::security_driver;
}
constexpr bool is_firmware(ResourceKind kind) {
  return kind == ResourceKind::emulator || kind == ResourceKind::firmware;
}

struct Resource {
  ResourceKind kind = ResourceKind::file;
  std::string id;
  bool writable = false;
  bool grows = false;      ///< writes can make the file longer, as with qcow2
  bool shareable = false;  ///< the disk is marked <shareable/>
  friend auto operator<=>(const Resource&, const Resource&) = default;
  static void fields(auto& archive, auto& self) {
    archive("type", self.kind)("id", self.id)("writable", self.writable);
    archive("grows", self.grows)("shareable", self.shareable);
  }
};

enum class Condition {
  ok,
  missing,
  unavailable,    ///< exists, but does not work: an I/O error, no link, an inactive pool
  timeout,        ///< the probe has not ended yet
  read_only,      ///< only for a writable resource
  denied,         ///< the agent may not open it; QEMU may still have the right
  local_file,     ///< a writable file that is not on a shared file system
  exported_file,  ///< a local_file in a folder that its host exports by NFS
  local_device,   ///< a block device that is not known to be on a SAN
  local_network,  ///< a NAT, routed or isolated network
  stp,            ///< a bridge that blocks each new port for a while
  stale_length,   ///< a growing file on a mount that caches its length (libvirt.md §6)
  deleted,        ///< the running VM uses a disk image that is no longer at its path
  replaced,       ///< QEMU or firmware that was installed after the VM's process began
  tainted,        ///< QEMU got monitor commands that libvirt does not understand
};
constexpr auto names(Condition) {
  return std::array{"ok"sv,           "missing"sv,       "unavailable"sv, "timeout"sv,
                    "read_only"sv,    "denied"sv,        "local_file"sv,  "exported_file"sv,
                    "local_device"sv, "local_network"sv, "stp"sv,         "stale_length"sv,
                    "deleted"sv,      "replaced"sv,      "tainted"sv};
}
/// True if a new QEMU on the target may differ from the one that runs the VM.
constexpr bool may_differ(Condition condition) {
  return condition == Condition::replaced || condition == Condition::tainted;
}
constexpr bool is_local_file(Condition condition) {
  return condition == Condition::local_file || condition == Condition::exported_file;
}
/// True if no other host can have the same resource.
constexpr bool is_local(Condition condition) {
  return is_local_file(condition) || condition == Condition::local_device ||
         condition == Condition::local_network;
}
constexpr bool is_broken(Condition condition) {
  return condition == Condition::missing || condition == Condition::unavailable ||
         condition == Condition::timeout;
}

struct ResourceStatus {
  Resource resource{};
  Condition condition = Condition::ok;
  std::string detail{};    ///< more about the condition, for people
  std::string identity{};  ///< equal on two hosts if they have the same resource; may be empty
  /// The part of the host that serves this resource and those of other VMs: the mount point of a
  /// shared file system, a LUN, or see is_backend(). Empty: there is none.
  std::string backend{};
  /// Further identities. Hosts that reach one storage in different ways have one of them in common.
  std::optional<std::vector<std::string>> aliases{};
  /// Only on an NFS server that mounts itself: the identities that its clients may report, one for
  /// each of its addresses. They are no aliases, because two servers can have an address in common,
  /// such as that of libvirt's NAT bridge.
  std::optional<std::vector<std::string>> served_as{};
  std::optional<std::vector<std::string>> backing_files{};  ///< paths; only if the Probe asks
  friend bool operator==(const ResourceStatus&, const ResourceStatus&) = default;
  static void fields(auto& archive, auto& self) {
    Resource::fields(archive, self.resource);
    archive("condition", self.condition)("detail", self.detail)("identity", self.identity);
    archive("backend", self.backend)("aliases", self.aliases)("backing_files", self.backing_files);
    archive("served_as", self.served_as);
  }
};

/// The files and volumes of a VM that only its host has.
struct LocalDisks {
  Kib size{};            ///< about what they take on that host
  std::string folder{};  ///< of the largest; empty: that is no file
  friend bool operator==(const LocalDisks&, const LocalDisks&) = default;
  static void fields(auto& archive, auto& self) {
    archive("size_kib", self.size)("folder", self.folder);
  }
};

/// True for a disk that only its host has.
inline bool is_local_disk(const ResourceStatus& status) {
  return is_storage(status.resource.kind) && is_local(status.condition);
}

/// What a policy must know about a running VM's resources. Part of the agent's info.
struct Attachments {
  static constexpr std::size_t kMax = 8;   ///< of each list; the target check finds the others
  std::vector<std::string> backends{};     ///< see ResourceStatus::backend; sorted
  std::vector<ResourceStatus> blockers{};  ///< local resources, and files that were deleted
  std::vector<std::string>
      disks{};  ///< shared disks that only this VM may write; equal on all hosts
  /// Changes whenever its UEFI variables or its TPM state do. None: it has neither.
  std::optional<std::string> state_version{};
  std::optional<LocalDisks> local_disks{};
  friend bool operator==(const Attachments&, const Attachments&) = default;
  static void fields(auto& archive, auto& self) {
    archive("backends", self.backends)("blockers", self.blockers)("disks", self.disks);
    archive("state_version", self.state_version)("local_disks", self.local_disks);
  }
};

enum class UseKind { image, overlay, freeze, installer, console };
constexpr auto names(UseKind) {
  return std::array{"image"sv, "overlay"sv, "freeze"sv, "installer"sv, "console"sv};
}

/// Work that a migration or a sleep would break. An agent reports one of each kind for a VM.
struct VmUse {
  static constexpr std::size_t kMax = 512;  ///< of one host
  std::optional<VmId> vm{};                 ///< none: the image belongs to no VM of this host
  UseKind kind{};
  std::string what{};  ///< for people: "cp has /srv/web1.qcow2 open"
  friend auto operator<=>(const VmUse&, const VmUse&) = default;
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("use", self.kind)("what", self.what);
  }
};

/// Most bytes of Probe::resources as JSON. An agent reads 16 commands at once; the proxy sends it
/// at most 256 KiB.
inline constexpr std::size_t kMaxProbeBytes = 14 << 10;

/// An agent answers a probe within this time, even if a mount hangs.
inline constexpr reactor::Duration kProbeTimeout{5'000};

/// libvirt's port for TLS.
inline constexpr std::int64_t kLibvirtPort = 16'514;

/// A port of another host, to which the source of a migration connects.
struct TcpPort {
  std::string address;
  std::int64_t port = 0;
  friend auto operator<=>(const TcpPort&, const TcpPort&) = default;
  static void fields(auto& archive, auto& self) {
    archive("address", self.address)("port", self.port);
  }
};

/// A question to an agent. It names either a VM or resources.
struct Probe {
  std::string id;                     ///< the answer repeats it
  std::optional<VmId> vm{};           ///< asks for all resources of this VM, which runs there
  std::vector<Resource> resources{};  ///< asks for these resources
  /// Asks for their backing files, which libvirt adds to a definition only when the VM starts.
  std::optional<bool> backing_files{};
  std::optional<std::vector<TcpPort>> ports{};  ///< asks whether a firewall closes one of these
  static void fields(auto& archive, auto& self) {
    archive("id", self.id)("vm", self.vm)("resources", self.resources);
    archive("backing_files", self.backing_files)("ports", self.ports);
  }
};

/// The backend that all VMs need. See ProbeResult::outdated.
inline constexpr const char* kAccessList = "access list";

struct ProbeResult {
  std::string id{};
  std::vector<ResourceStatus> resources{};
  std::optional<std::string> unmovable{};  ///< for a VM: as in InventoryVm
  std::vector<VmUse> uses{};               ///< for a VM
  /// Why the host cannot install the pool's current access list. None: it has this list.
  std::optional<std::string> outdated{};
  std::optional<std::vector<TcpPort>> closed_ports{};  ///< those of Probe::ports that are closed
  static void fields(auto& archive, auto& self) {
    archive("id", self.id)("resources", self.resources)("unmovable", self.unmovable);
    archive("uses", self.uses)("outdated", self.outdated)("closed_ports", self.closed_ports);
  }
};

inline bool has_timeout(const ProbeResult& result) {
  return std::ranges::count(result.resources, Condition::timeout, &ResourceStatus::condition) > 0;
}

inline std::vector<Resource> resources_of(const ProbeResult& result) {
  std::vector<Resource> out;
  out.reserve(result.resources.size());
  for (const ResourceStatus& status : result.resources)
    out.push_back(status.resource);
  return out;
}

}  // namespace actors::ports
