// Asks the agents through the pool's Redis. Ends soon if Redis does not answer.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "actors/ports/facts.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"

namespace doctor {

struct AgentsSaid {
  std::string why_not;  ///< why Redis did not answer; empty: it answered
  std::map<actors::HostId, actors::ports::HostInfo> infos;
  std::map<actors::HostId, reactor::Duration> clocks;  ///< how far each is ahead of Redis' clock
};

class RedisProbe {
 public:
  RedisProbe(reactor::Loop& loop, drivers::redis::Endpoint endpoint, const std::string& pool,
             std::vector<actors::HostId> hosts);

  /// `done` runs once, on the loop, never from inside the call, after `limit` at the latest.
  void read(reactor::Duration limit, std::function<void(AgentsSaid)> done);

  using Probed = std::function<void(std::optional<actors::ports::ProbeResult>)>;
  /// Sends a probe to the host's agent. `done` runs once, on the loop. None: there was no answer.
  void probe(const actors::ports::HostInfo& host, actors::ports::Probe probe, const Probed& done);

 private:
  void await_reply(const actors::HostId& host, const std::string& command, reactor::Instant until,
                   const Probed& done);
  void ask();
  void info_received(const actors::HostId& host,
                     const reactor::Result<drivers::redis::Value>& reply);
  void heard_sample(const actors::HostId& host, const reactor::Result<const redisReply*>& reply);
  void answered();
  void finish(const std::string& why_not);

  reactor::Loop& loop_;
  drivers::redis::Keys keys_;
  std::vector<actors::HostId> hosts_;
  AgentsSaid said_;
  std::function<void(AgentsSaid)> done_;
  std::size_t waiting_ = 0;
  drivers::redis::Connection connection_;  ///< last member: its events use the others
};

}  // namespace doctor
