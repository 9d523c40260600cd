// Who moves the VM: libvirt (hypervisor.h), or a cloud that manages the VMs (cloud.h). In both
// cases, libvirt's events and states show how far a migration is.
//
// A call returns at once. Its `done` runs exactly once, on the loop, never from inside the call.
#pragma once

#include "actors/base/fields.h"
#include "actors/ports/done.h"

namespace actors::ports {

using namespace std::string_view_literals;

enum class MigrationMode {
  /// Copies first. The core switches to postcopy if the copy would not finish. As a setting, it
  /// also lets the core choose `postcopy` for an overload.
  automatic,
  /// Switches to postcopy at once. Until the switch it copies slowly, so that it never ends as a
  /// precopy. After a precopy, libvirt may let the VM run on both hosts (docs/libvirt.md).
  postcopy,
  precopy  ///< the VM moves when little memory is left to copy
};
constexpr auto names(MigrationMode) {
  return std::array{"auto"sv, "postcopy"sv, "precopy"sv};
}
/// True if the VM's memory can be on two hosts during the migration.
constexpr bool may_be_postcopy(MigrationMode mode) {
  return mode != MigrationMode::precopy;
}

/// QEMU pauses the VM and ends a precopy when it can send the rest in this time.
inline constexpr reactor::Duration kDefaultDowntime{300};
/// Auto-converge takes this much more of the guest's CPU at each step, up to a limit.
inline constexpr std::int64_t kThrottleStepPct = 10, kMaxThrottlePct = 99;

struct MigrationMethod {
  MigrationMode mode = MigrationMode::postcopy;
  std::int64_t streams = 1;  ///< more: parallel connections (multifd)
  /// Auto-converge: if passes leave over half of what they have sent, QEMU takes this share of the
  /// guest's CPU, and then more. 0: it never does.
  std::int64_t throttle_pct = 0;
  /// True: the source's agent has paused the VM, and it arrives paused. The migration is refused if
  /// the VM runs again by then. None: the VM runs.
  std::optional<bool> paused{};
  friend bool operator==(const MigrationMethod&, const MigrationMethod&) = default;
  static void fields(auto& archive, auto& self) {
    archive("mode", self.mode)("streams", self.streams)("throttle_pct", self.throttle_pct);
    archive("paused", self.paused);
  }
};

struct MigrateCall {
  VmId vm;
  HostId source, target;
  MigrationMethod method{};
  std::int64_t bandwidth_mib_s = 0;           ///< 0: no limit; not used in mode `postcopy`
  std::int64_t postcopy_bandwidth_mib_s = 0;  ///< 0: no limit
  std::string target_uri;         ///< libvirt of the target, as the source's libvirtd reaches it
  std::string migration_address;  ///< the target's address for migrations; empty: libvirt chooses
  bool tls = false;               ///< QEMU encrypts the memory
  /// Set if the VM has local disks: those whose overlays the migration writes into the target's
  /// copies, such as "vda". The VM then arrives paused, with the source's pause mark.
  std::optional<std::vector<std::string>> mirrored{};
};

class Migrator {
 public:
  virtual ~Migrator() = default;

  /// Migrates a VM. `done` runs when the migration has ended; there is no time limit.
  /// Errors: busy (nothing was begun: too many calls run, or somebody else works on the VM),
  /// refused (a no before anything moved), unreachable, vanished (the target has no copy of the VM
  /// any more), outcome_unknown (all other errors). After the last two, check the domain on both
  /// hosts.
  virtual void migrate(const MigrateCall& call, Done<reactor::Unit> done) = 0;

  // Errors of these two: refused (no such migration runs), unreachable, outcome_unknown.
  /// Stops a migration that has not switched to postcopy.
  virtual void abort(const HostId& source, const VmId& vm, Done<reactor::Unit> done) = 0;
  /// Switches a running migration to postcopy. In mode `postcopy`, migrate() does that itself.
  virtual void switch_over(const HostId& source, const VmId& vm, Done<reactor::Unit> done) = 0;
};

}  // namespace actors::ports
