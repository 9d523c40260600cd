// Connects simulated agents to a real Redis. Each has its own user, and uses the outbox and the
// command reader of the real agent.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "drivers/agent/command_receiver.h"
#include "drivers/agent/outbox.h"
#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"
#include "drivers/sim/agent_outlet.h"

namespace drivers::sim_live {

struct RedisAccess {
  redis::Endpoint endpoint;  ///< each agent uses its own user and password file
  std::string secrets;       ///< the folder of the password files
  std::string pool;
};

class RedisAgents final : public sim::AgentOutlet {
 public:
  using OnCommand = std::function<void(std::size_t host, const agent::ReceivedCommand& command)>;

  /// Begins to connect at once. `hosts`: the scenario's hosts, in its order.
  RedisAgents(reactor::Loop& loop, const RedisAccess& access,
              const std::vector<actors::HostId>& hosts, const OnCommand& on_command);

  void add(actors::ports::HostSample sample) override;
  void reply(actors::ports::Reply reply) override;
  void write(actors::ports::HostInfo info) override;

 private:
  class Line;

  const redis::Keys keys_;
  std::map<actors::HostId, std::shared_ptr<Line>> lines_;
};

}  // namespace drivers::sim_live
