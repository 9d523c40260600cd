// Checks rule 9 of design.md §8: nemuri cuts the power of no host that it could have known to be
// healthy. The checker looks at the simulated network, not at what the controller thinks of it.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "drivers/sim/models.h"

namespace experiments {

class FenceChecker {
 public:
  FenceChecker(const reactor::Scheduler& loop, drivers::sim::Models& models);

  /// Call this after each turn.
  void look();
  /// A new controller has not seen earlier network partitions.
  void controller_starts();
  /// The rule that a request to cut this host's power breaks. None: the request is right.
  std::optional<std::string> broken_by_cut(std::size_t host) const;

 private:
  struct Seen {
    reactor::Instant heard{};       ///< when its libvirt last answered
    reactor::Instant unpingable{};  ///< when its address last did not answer
    bool had_vms = false;           ///< when its libvirt last answered
  };

  const reactor::Scheduler& loop_;
  drivers::sim::Models& models_;
  std::vector<Seen> hosts_;
  /// A partition cuts off two or more hosts with VMs. None: there is no partition now.
  std::optional<reactor::Instant> partition_since_;
  /// The last moment of a partition that was long enough to be noticed.
  std::optional<reactor::Instant> partition_noticed_;
  reactor::Instant witnessed_{};  ///< when the gateway, or two hosts, last answered
};

}  // namespace experiments
