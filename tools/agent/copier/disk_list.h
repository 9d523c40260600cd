// Finds the local files that a VM needs, and refuses those that cannot move safely. All functions
// block, and throw.
#pragma once

#include "tools/agent/agent_settings.h"
#include "tools/agent/copier/copies.h"
#include "tools/agent/copier/local_domain.h"

namespace tools::copier {

/// True if the path is on a file system or a device that only this host has.
bool is_local(const agent::AgentSettings& settings, const std::string& path);

/// The local disks of the running VM, of its definition and of its snapshots, with their backing
/// files, and its local CDs. Sorted by their paths.
std::vector<DiskFile> list_disks(const agent::AgentSettings& settings, const LocalDomain& domain);

}  // namespace tools::copier
