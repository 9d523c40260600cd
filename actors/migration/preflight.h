// Checks whether a host can run a VM. The controller and `nemuri doctor` use the same checks.
//
// `no` means that libvirt or QEMU would refuse the migration, or that it would harm the VM.
// `precopy` means that only a postcopy would be unsafe. With a warning the migration can still
// succeed. An unknown fact never causes a `no`.
// Each finding says how to fix it. Source: design.md §7; libvirt.md §1; libvirt 9.0, QEMU 7.2.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/ports/hypervisor.h"

namespace actors::preflight {

using namespace std::string_view_literals;

enum class Severity { warning, precopy, no };
constexpr auto names(Severity) {
  return std::array{"warning"sv, "precopy"sv, "no"sv};
}

enum class Check {
  manager,      ///< other software migrates the VM
  device,       ///< the VM uses a device of its host
  disk,         ///< the target does not have the same disks
  network,      ///< a network does not lead to the LAN
  memory_kind,  ///< backed by a file, shared, encrypted, or huge pages
  libvirt,
  qemu,
  guest_kind,  ///< accelerator and architecture
  machine,
  cpu,
  userfaultfd,
  memory,  ///< the target has too little memory
  name,    ///< name or UUID is used by another domain
  same_host,
  address,  ///< address and ports for incoming migrations
  clock,
  agent,
  way_back,  ///< the VM could not return from the target
};
constexpr auto names(Check) {
  return std::array{"manager"sv,     "device"sv, "disk"sv,       "network"sv,   "memory_kind"sv,
                    "libvirt"sv,     "qemu"sv,   "guest_kind"sv, "machine"sv,   "cpu"sv,
                    "userfaultfd"sv, "memory"sv, "name"sv,       "same_host"sv, "address"sv,
                    "clock"sv,       "agent"sv,  "way_back"sv};
}

struct Finding {
  Check check = Check::device;
  Severity severity = Severity::warning;
  std::string what, fix;  ///< the problem and its fix, as text for people
  /// The problem concerns all VMs that would use this backend on the target (ports/probe.h).
  std::string backend{};
  static void fields(auto& archive, auto& self) {
    archive("check", self.check)("severity", self.severity)("what", self.what);
    archive("fix", self.fix);
  }
};

inline std::string with_fix(const Finding& finding) {
  return finding.what + "; to fix this: " + finding.fix;
}

/// Source or target, as far as it is known. Null pointers mean unknown.
struct HostSide {
  HostId host;
  const ports::HostCapabilities* capabilities = nullptr;
  const ports::HostInfo* info = nullptr;
  const std::vector<ports::DefinedDomain>* running = nullptr;
  std::optional<std::int64_t> silent_port;         ///< this migration port did not answer
  std::optional<reactor::Duration> clock_ahead{};  ///< how far its clock is ahead of a common clock
  const ports::ProbeResult* probe = nullptr;       ///< what its agent says about the VM's resources
};

struct Move {
  const ports::VmRequirements& vm;
  HostSide source, target;
  const ports::GuestCpu* cpu = nullptr;    ///< the VM's CPU model
  const ports::CpuVerdict* fit = nullptr;  ///< whether the target has this CPU
  ports::MigrationMode mode = ports::MigrationMode::automatic;
  bool is_paused = false;              ///< its agent has paused the VM
  std::vector<std::string> allowed{};  ///< VmRule::allow of the VM's rules
  bool by_manager = false;      ///< another manager migrates the VM, and prepares the target for it
  bool wants_tls = true;        ///< the setting `migration.tls`
  bool may_copy_disks = false;  ///< the setting `migration.local_disks`
};

/// True if the VM has a local disk that nemuri would copy to the target.
bool copies_disks(const Move& move);

/// All findings, the most severe first.
std::vector<Finding> examine(const Move& move);

/// Returns the first `no`; none: the host can run the VM. Skips warnings, to be fast for policies.
std::optional<Finding> obstacle(const Move& move);

/// True if the VM could not return after this move, because it would then have the target's CPU.
/// Until the target's libvirt has compared the CPUs, their kinds decide.
bool is_one_way(const Move& move);

/// Like obstacle(), for a VM that does not run yet.
std::optional<Finding> obstacle_to_start(const ports::VmRequirements& vm, const HostSide& host);

/// Returns why the VM must move by precopy instead of `move.mode`. None: that mode is safe.
std::optional<Finding> why_precopy(const Move& move);

/// What is left of `move.mode` if only one method is safe. This is fast, and only looks at the VM's
/// definition and the software of the hosts. So ask why_precopy() before a migration.
ports::MigrationMode safe_mode(const Move& move);

/// True if QEMU can send the VM over several connections (multifd) in this mode.
bool allows_streams(const Move& move, ports::MigrationMode mode);

/// True if the migration uses TLS 1.3, and QEMU would crash when GnuTLS renews the key of the main
/// connection (libvirt.md §8). Memory that is copied more than once must then use other streams.
bool may_crash_at_rekey(const Move& move);

/// The ports of this host that a source's agent should try before a migration. Empty: the host has
/// not joined, so nemuri does not know its set-up.
std::vector<ports::TcpPort> ports_to_check(const ports::HostInfo& target,
                                           std::string_view libvirt_uri);

/// 8'005'000 gives "8.5.0".
std::string version_text(std::int64_t number);

}  // namespace actors::preflight
