// The load histories of all VMs. A VM keeps its history while it is shut off. Pure.
#pragma once

#include <map>

#include "actors/history/load_history.h"

namespace actors {

using LoadHistories = std::map<VmId, LoadHistory>;

struct History {
  LoadHistories vms;
  reactor::Duration local_time{};  ///< local time since 1970, minus the loop's clock
  std::int64_t slot = 0;           ///< the last slot that was recorded

  /// The last slot that has ended.
  std::int64_t slot_before(reactor::Instant now) const {
    return (now.time_since_epoch() + local_time) / kSlot - 1;
  }
  /// Null: the VM has no history.
  const LoadHistory* find(const VmId& vm) const {
    const auto found = vms.find(vm);
    return found == vms.end() ? nullptr : &found->second;
  }

  static void fields(auto& archive, auto& self) {
    archive("vms", self.vms)("local_time_ms", self.local_time)("slot", self.slot);
  }
};

}  // namespace actors
