// What another manager of the VMs allows nemuri to do with a host. Without such a manager, all
// fields keep their defaults. Source: design.md §10.
#pragma once

#include <map>

#include "actors/base/reason.h"

namespace actors {

struct HostLimits {
  std::optional<Reason> unschedulable{};  ///< why the host gets no VMs, even if it wakes
  bool cordoned = false;         ///< the host gets VMs only after a wait that nemuri itself ends
  std::optional<Reason> duty{};  ///< why the host is needed for more than its running VMs
  bool allocated = false;        ///< the manager has VMs there, which may not run yet
  bool may_get_vms = false;      ///< the manager could start a VM there at any moment
  bool keeps_headroom = false;   ///< the host may stay awake for VMs that do not exist yet
  std::optional<std::int64_t> max_outgoing{};  ///< migrations at a time
  /// The VMs that only the manager may start and stop, each with the reason why it cannot move now.
  std::map<VmId, std::optional<Reason>> foreign_vms{};
  std::optional<Reason> pins_other_vms{};  ///< why the VMs that are not in that list cannot move

  /// Somebody works on an unschedulable host, or has to.
  const std::optional<Reason>& why_never_sleeps() const { return duty ? duty : unschedulable; }
};

}  // namespace actors
