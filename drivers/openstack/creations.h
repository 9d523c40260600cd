// The servers that users have created in the last 30 days. They show how much room the next ones
// will need. Nova has their times, so a restart forgets only the deleted servers.
#pragma once

#include <chrono>
#include <map>

#include "actors/ports/cloud.h"

namespace drivers::openstack {

/// All times are by Nova's clock, since 1970.
class Creations {
 public:
  /// `host`: Nova's name; empty if the server is on none. `failed`: its status is ERROR.
  void note(const actors::VmId& id, std::chrono::seconds created,
            const actors::ports::Allocation& size, const std::string& host, bool failed);
  void forget_old(std::chrono::seconds now);

  /// Without `largest`. `capacities`: of the zone's hosts, by Nova's names.
  actors::ports::Headroom headroom(
      std::chrono::seconds now,
      const std::map<std::string, actors::ports::Allocation>& capacities) const;

 private:
  struct Creation {
    actors::ports::Allocation size;
    std::string host;  ///< the last one that it had
    bool failed = false;
  };

  std::map<std::pair<std::chrono::seconds, actors::VmId>, Creation> all_;  ///< at most 100 000
};

}  // namespace drivers::openstack
