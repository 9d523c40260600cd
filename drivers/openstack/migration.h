// Live migrations through Nova. All functions block, and throw Failure with the codes of
// actors/ports/migrator.h.
#pragma once

#include "actors/ports/migrator.h"
#include "drivers/openstack/api.h"

namespace drivers::openstack {

/// Returns when Nova has completed the migration. That is some seconds after libvirt has.
reactor::Unit live_migrate(Api& api, const actors::ports::MigrateCall& call);
reactor::Unit abort_migration(Api& api, const VmId& vm);
/// Switches to postcopy. Where nova.conf does not permit that, it pauses the guest.
reactor::Unit force_complete(Api& api, const VmId& vm);

}  // namespace drivers::openstack
