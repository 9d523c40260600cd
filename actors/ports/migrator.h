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
  /// Switches to postcopy at once. Until the switch it copies slowly, so that it never ends as a
  /// precopy. After a precopy, libvirt may let the VM run on both hosts (docs/libvirt.md).
  postcopy,
  postcopy_after_precopy,  ///< switches to postcopy after one pass over the memory
  precopy,                 ///< the VM moves when little memory is left to copy, perhaps never
  precopy_then_postcopy    ///< as precopy, but switches to postcopy at its time limit
};
constexpr auto names(MigrationMode) {
  return std::array{"postcopy"sv, "postcopy_after_precopy"sv, "precopy"sv,
                    "precopy_then_postcopy"sv};
}
/// True if the VM's memory can be on two hosts during the migration.
constexpr bool may_be_postcopy(MigrationMode mode) {
  return mode != MigrationMode::precopy;
}
/// True if migrate() switches to postcopy by itself.
constexpr bool is_switched(MigrationMode mode) {
  return mode == MigrationMode::postcopy || mode == MigrationMode::postcopy_after_precopy;
}

struct MigrateCall {
  VmId vm;
  HostId source, target;
  MigrationMode mode = MigrationMode::postcopy;
  std::int64_t bandwidth_mib_s = 0;           ///< 0: no limit; not used in mode `postcopy`
  std::int64_t postcopy_bandwidth_mib_s = 0;  ///< 0: no limit
  std::string target_uri;         ///< libvirt of the target, as the source's libvirtd reaches it
  std::string migration_address;  ///< the target's address for migrations; empty: libvirt chooses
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
  /// Switches a running migration to postcopy, if migrate() does not do that.
  virtual void switch_over(const HostId& source, const VmId& vm, Done<reactor::Unit> done) = 0;
};

}  // namespace actors::ports
