// The VMs that libvirt would have started at this boot. tools/debian/hold-autostart has listed
// them, and has kept libvirt from starting them. Source: design.md §6 "Autostart".
#pragma once

#include <libvirt/libvirt.h>

#include <string>
#include <vector>

#include "actors/ports/ids.h"

namespace drivers::agent {

/// Returns the listed VMs that still wait for their start, sorted, and removes the others from the
/// list. Starts VMs with the label `manage=no` itself: nemuri never moves them, and the controller
/// may need them. Blocks.
std::vector<actors::VmId> pending_autostart(virConnectPtr connection, const std::string& state_dir);

}  // namespace drivers::agent
