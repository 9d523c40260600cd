// The agents of all simulated hosts. It implements the port Orders.
#pragma once

#include <memory>

#include "drivers/sim/sim_agent.h"
#include "drivers/sim/sim_stream.h"

namespace drivers::sim {

class SimAgents final : public actors::ports::Orders, private WorldListener {
 public:
  /// `stream`: give() writes its orders there.
  SimAgents(AgentWorld shared, SimStream& stream);

  /// Call this once, before the loop runs.
  void start();
  /// Call this when a fault begins or ends.
  void check();
  void reconnected();
  /// Passes an order to the host's agent directly, for example one that came from a real Redis.
  void hear(std::size_t host, const actors::OrderId& id, const actors::ports::Order& order) {
    agents_[host]->hear(id, order);
  }

  void give(const HostId& host, const actors::ports::Order& order,
            actors::ports::Done<actors::OrderId> done) override;

 private:
  void happened(std::size_t host, std::size_t vm, actors::ports::News news) override;
  void power_changed(std::size_t host) override;
  void deliver(const HostId& host, const actors::OrderId& id, const actors::ports::Order& order);

  AgentWorld shared_;
  SimStream& stream_;
  std::vector<std::unique_ptr<SimAgent>> agents_;
};

}  // namespace drivers::sim
