// For `nemuri status`: where each VM is, the load of hosts and VMs, and what each waits for.
#pragma once

#include "actors/api/status.h"
#include "actors/energy/accounts.h"
#include "actors/reconciler/reconciler.h"

namespace actors {

/// Leaves the ControlPlane empty, because only the daemon knows it.
api::Status status_of(reactor::Instant now, const Reconciler& reconciler);
/// Like the above, but also lists the VMs that a dead host has taken with it, and warns of VMs
/// without failover. Only the saved definitions know these.
api::Status status_of(reactor::Instant now, const Reconciler& reconciler,
                      const ports::Definitions& definitions);
/// The VMs that ran on a dead host, and that no host has since.
std::vector<api::InactiveVmStatus> unrecovered(const Pool& pool,
                                               const ports::Definitions& definitions);
/// A warning that names the VMs which `host.on_failure` would not start elsewhere. None: no such
/// VM.
std::optional<std::string> without_failover(const Pool& pool,
                                            const ports::Definitions& definitions);
api::Meters meters_of(reactor::Instant now, const EnergyAccounts& accounts);

// Parts of the status.
api::VmStatus vm_status(reactor::Instant now, const Reconciler& reconciler, const VmId& id);
/// Includes the migrations that nemuri does not follow.
std::vector<api::MigrationStatus> migrations_of(reactor::Instant now, const Pool& pool);
/// None: no copy runs, or QEMU has not reported on it yet.
std::optional<api::PrecopyStatus> precopy_status(const Migration& migration);
/// None: the migration is not copying local disks now.
std::optional<api::DiskCopyStatus> disk_copy_status(const Migration& migration);
std::string to_text(const api::DiskCopyStatus& copy);
std::string to_text(const api::PrecopyStatus& copy);
/// Why nemuri starts nothing new. None: the pool's state is `leading`.
std::optional<api::Wait> pool_waits(reactor::Instant now, const Reconciler& reconciler);
api::Wait wait_of(reactor::Instant now, const Reason& reason);

}  // namespace actors
