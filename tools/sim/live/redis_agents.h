// Connects simulated agents to the controller's proxy. Each has its own password and connections,
// and uses the outbox and the command reader of the real agent.
//
// The connections have their own thread, so that a benchmark can tell their cost from the
// controller's.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <thread>
#include <vector>

#include "drivers/redis/connection.h"
#include "drivers/redis/keys.h"
#include "drivers/sim/agent_outlet.h"
#include "tools/agent/command_receiver.h"
#include "tools/agent/outbox.h"

namespace tools::sim {

struct RedisAccess {
  drivers::redis::HostPort proxy;
  std::string secrets;  ///< the folder of the password files
  std::string pool;
};

class RedisAgents final : public drivers::sim::AgentOutlet {
 public:
  using OnCommand = std::function<void(std::size_t host, const agent::ReceivedCommand& command)>;

  /// Begins to connect at once. `hosts`: the scenario's hosts, in its order. `on_command` runs on
  /// `caller`.
  RedisAgents(reactor::Loop& caller, const RedisAccess& access,
              const std::vector<actors::HostId>& hosts, const OnCommand& on_command);
  ~RedisAgents() override;
  RedisAgents(const RedisAgents&) = delete;
  RedisAgents& operator=(const RedisAgents&) = delete;

  void add(actors::ports::HostSample sample) override;
  void reply(actors::ports::Reply reply) override;
  void write(actors::ports::HostInfo info) override;

 private:
  class Line;

  void connect_next();

  const drivers::redis::Keys keys_;
  reactor::Loop loop_;
  std::map<actors::HostId, std::unique_ptr<Line>> lines_;
  std::vector<Line*> unconnected_;
  std::thread thread_;
};

}  // namespace tools::sim
