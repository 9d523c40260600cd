// The VMs that libvirt would have started at this boot. tools/dist/hold-autostart has listed
// them in `state_dir`, and has kept libvirt from starting them. Source: design.md §6 "Autostart".
#pragma once

#include <libvirt/libvirt.h>

#include <string>
#include <vector>

#include "actors/base/ids.h"

namespace tools::agent {

/// Returns the listed VMs that still wait for their start, sorted. Blocks.
std::vector<actors::VmId> pending_autostart(virConnectPtr connection, const std::string& state_dir);

/// Takes the VM off the list until the next boot.
void end_autostart(const std::string& state_dir, const actors::VmId& vm);

/// Starts the listed VMs with the label `manage=no`: the controller may be missing
/// because it needs them. Returns false if a start has failed. `last_try`: then the VM leaves the
/// list. Blocks.
bool start_unmanaged(virConnectPtr connection, const std::string& state_dir, bool last_try);

}  // namespace tools::agent
