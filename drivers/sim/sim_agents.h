// The agents of all simulated hosts. It implements the port AgentCommands.
#pragma once

#include <memory>

#include "drivers/sim/sim_agent.h"
#include "drivers/sim/sim_store.h"

namespace drivers::sim {

class SimAgents final : public actors::ports::AgentCommands, private WorldListener {
 public:
  /// `stream`: give() writes its commands there.
  SimAgents(AgentWorld shared, SimStore& stream);

  /// Call this once, before the loop runs.
  void start();
  /// Call this when a fault begins or ends.
  void check();
  void reconnected();
  /// A person shuts the host down.
  void stop(std::size_t host) { agents_[host]->stop(); }
  /// The host's agent notices that a backup has begun or ended.
  void uses_changed(std::size_t host) { agents_[host]->domains_changed(); }
  /// Passes a command to the host's agent directly, for example one that came from a real Redis.
  void hear(std::size_t host, const actors::CommandId& id,
            const actors::ports::AgentCommand& command) {
    agents_[host]->hear(id, command);
  }

  void give(const HostId& host, const actors::ports::AgentCommand& command,
            actors::ports::Done<actors::CommandId> done) override;

 private:
  void happened(std::size_t host, std::size_t vm, actors::ports::DomainEvent domain_event) override;
  void power_changed(std::size_t host) override;
  void deliver(const HostId& host, const actors::CommandId& id,
               const actors::ports::AgentCommand& command);

  AgentWorld shared_;
  SimStore& stream_;
  SimCopiers copiers_{shared_.loop, shared_.world, shared_.migrator, shared_.faults,
                      [this](std::size_t host) { agents_[host]->domains_changed(); }};
  std::vector<std::unique_ptr<SimAgent>> agents_;
};

}  // namespace drivers::sim
