// Freezes the local disks of a VM by overlays, and thaws them. All functions block, and throw.
// They can be repeated after a crash at any point. Source: design.md §18.
#pragma once

#include "tools/agent/agent_settings.h"
#include "tools/agent/copier/local_domain.h"
#include "tools/agent/copier/record.h"

namespace tools::copier {

/// `record.files` are those that the move will copy. Refuses if the VM needs others by now.
void freeze(const agent::AgentSettings& settings, LockedRecord& record);

/// Lets the VM leave, if it has no other disks and has changed none of the frozen ones.
void release(const agent::AgentSettings& settings, LockedRecord& record);

/// Refuses if a frozen disk has changed, or if an overlay fills its file system.
void check_frozen(const Record& record);

/// Merges the overlays into their disks, whether the VM runs or not, and gives it its old
/// definition. The target must have withdrawn, or must never be told to accept.
void thaw(LocalDomain& domain, LockedRecord& record);

/// Deletes the VM's overlays. Their writes must be in the disks of some host.
void delete_overlays(const Record& record);

}  // namespace tools::copier
