// Reads, removes and restores the metadata of snapshots and checkpoints (see ports::Hypervisor).
// All functions block, so call them on threads of the control lane.
#pragma once

#include "drivers/libvirt/domain_calls.h"

namespace drivers::libvirt {

/// Errors: refused.
reactor::Result<actors::ports::VmSnapshots> read_snapshots(const Domain& domain);

reactor::Result<reactor::Unit> remove_snapshots(const Conn& conn, const actors::VmId& vm,
                                                const actors::ports::VmSnapshots& saved);
reactor::Result<reactor::Unit> restore_snapshots(const Conn& conn, const actors::VmId& vm,
                                                 const actors::ports::VmSnapshots& saved);

}  // namespace drivers::libvirt
