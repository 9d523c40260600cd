// Finds the next step for a host that has not finished a move of a VM's local disks. Pure.
//
// The copiers check each order again (actors/agent/disk_rules.h). Only two decisions rest on this
// file alone: that the VM has left its source, so that the target may accept; and that the target
// is out, so that the source may thaw. Source: design.md §18.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

/// With neither an order nor a wait, the move is still at work.
struct DiskVerdict {
  HostId host{};  ///< gets the order
  std::optional<ports::DiskOrder> order{};
  std::string waits_for{};  ///< for people
};

DiskVerdict verdict_on(const Pool& pool, const Host& host, const ports::DiskRecord& record);

}  // namespace actors
