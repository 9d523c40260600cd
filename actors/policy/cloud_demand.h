// The VMs that the users of a cloud have created in the last 30 days. They show how much room the
// next ones will need. The cloud has their times, so a restart forgets only the deleted VMs.
#pragma once

#include <span>

#include "actors/host/cloud_node.h"

namespace actors {

/// All times are by the cloud's clock, since 1970.
class CloudDemand {
 public:
  /// False if add() would learn nothing from it.
  bool is_new(reactor::Duration now, const ports::Creation& creation) const;
  void add(reactor::Duration now, const std::vector<ports::Creation>& creations);
  Headroom headroom(reactor::Duration now, std::span<const ports::CloudHost* const> zone) const;

  static void fields(auto& archive, auto& self) { archive("creations", self.all_); }

 private:
  std::vector<ports::Creation> all_;  ///< oldest first; each has the last host of its VM
};

}  // namespace actors
