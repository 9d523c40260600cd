// Which orders about a VM's local disks a host follows. Pure. Source: design.md §18.
//
// Orders can come twice, late, or from an earlier controller. These rules make that harmless. Above
// all, a target either accepts a move or withdraws from it, and never does both.
#pragma once

#include "actors/ports/disks.h"

namespace actors::agent {

enum class DiskVerdict {
  follow,
  nothing_to_do,
  /// Nothing of this move must be undone. The host only records its number, so that a late order
  /// cannot begin it.
  fence,
  refuse
};

DiskVerdict judge(const ports::DiskRecord& record, const ports::DiskOrder& order);

/// False if the target may still accept the move that this `thaw` would undo. `guest_rests`: the
/// VM's QEMU is on this host, and does not migrate.
bool may_thaw(const ports::DiskRecord& record, const ports::DiskOrder& order, bool guest_rests);

}  // namespace actors::agent
