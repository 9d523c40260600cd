// The VMs of Pacemaker's resource agent VirtualDomain. Their definitions do not show this. If such
// a VM moved, Pacemaker would start it again at its old place.
#pragma once

#include <set>

#include "tools/agent/prober.h"

namespace tools::agent {

class Pacemaker {
 public:
  /// Reads the cluster's configuration, and the definitions that it names.
  explicit Pacemaker(Prober& prober);
  /// True for all VMs if those definitions are on a mount that hangs.
  bool manages(const std::string& name) const { return !names_ || names_->contains(name); }

 private:
  std::optional<std::set<std::string>> names_{std::in_place};
};

}  // namespace tools::agent
