// The controllers of a pool report to each other through the hash `controllers`.
#pragma once

#include "actors/ports/done.h"
#include "drivers/redis/keys.h"
#include "drivers/redis/replication.h"

namespace drivers::redis {

/// What a controller says about itself.
struct Peer {
  std::string name;                     ///< Holder::name()
  std::string address;                  ///< of its proxy; empty: it has none
  std::string settings;                 ///< the digest of its conf.yaml and its password files
  std::int64_t settings_changed_s = 0;  ///< since 1970
  std::string problem{};                ///< why it could not lead well; empty: it is ready
  /// Of the leader: hosts that nobody may wake, because they are in maintenance or switched off.
  std::optional<std::vector<actors::HostId>> keep_off{};
  static void fields(auto& archive, auto& self) {
    archive("name", self.name)("address", self.address)("settings", self.settings);
    archive("settings_changed_s", self.settings_changed_s);
    archive("problem", self.problem)("keep_off", self.keep_off);
  }
};

struct Roster {
  std::string leader;       ///< the name in the lease; empty: the lease is free
  std::string files;        ///< the version of the shared files (mirror.h)
  std::vector<Peer> peers;  ///< all that have reported in the last 3 s, by name
};

/// Reports `self`, and reads the others. Errors: those of Replication::write().
void send_heartbeat(Replication& redis, const Keys& keys, const Peer& self,
                    actors::ports::Done<Roster> done);

}  // namespace drivers::redis
