// Tells the proxies that a host has a new command.
//
// An agent waits for its commands with a blocking read. A proxy has one connection for all agents,
// so it cannot pass such a read on. Instead, the writer of a command adds the host's name to one
// more stream, and the proxy waits on that. If a ring is missed, the agent gets its command with
// its next read, within five seconds.
#pragma once

#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"

namespace drivers::redis {

Words ring_doorbell(const Keys& keys, const actors::HostId& host);

class Doorbell {
 public:
  /// Listens on the same server as `guide`.
  Doorbell(reactor::Loop& loop, Connection& guide, const Keys& keys,
           std::function<void(const actors::HostId&)> rang);

 private:
  void listen(const std::string& after);

  const std::string key_;
  const std::function<void(const actors::HostId&)> rang_;
  Connection connection_;
};

}  // namespace drivers::redis
