// Simulated agents write samples, replies and host info here. The implementation is a model of
// Redis (SimStore) or a real Redis (tools/sim/live/).
#pragma once

#include "actors/ports/agent_commands.h"
#include "actors/ports/facts.h"

namespace drivers::sim {

class AgentOutlet {
 public:
  virtual ~AgentOutlet() = default;
  virtual void add(actors::ports::HostSample sample) = 0;
  virtual void reply(actors::ports::Reply reply) = 0;
  virtual void write(actors::ports::HostInfo info) = 0;
};

}  // namespace drivers::sim
