// Asks the libvirt of a host for the facts that the preflight needs. Blocks, so call it on a thread
// of the control lane.
#pragma once

#include "drivers/libvirt/connection.h"

namespace drivers::libvirt {

/// See ports::Hypervisor. Missing facts stay empty or unknown. Errors:
/// unreachable.
reactor::Result<actors::ports::Inspection> inspect(const Conn& conn,
                                                   const actors::ports::InspectCall& call);

}  // namespace drivers::libvirt
