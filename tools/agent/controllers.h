// The controllers that this host knows. agent.ini names those of the time of its join. Each proxy
// tells the current list, which replaces them, so that a removed standby is not asked. The agent
// keeps it on disk, because it needs it most when the first controller is dead.
#pragma once

#include <list>

#include "drivers/redis/connection.h"
#include "tools/agent/agent_settings.h"

namespace tools::agent {

/// Errors: malformed (the option --redis).
reactor::Result<drivers::redis::Endpoint> known_controllers(const AgentSettings& settings);

class Controllers {
 public:
  Controllers(reactor::Loop& loop, const AgentSettings& settings)
      : loop_(loop), settings_(settings) {}

  /// Asks for the list. Call this when the connection is up. Then logs in once at each controller,
  /// so that `nemuri status` can tell whether all hosts reach the standby.
  void learn(drivers::redis::Connection& connection);

 private:
  void visit(drivers::redis::Endpoint endpoint, const std::string& list);

  reactor::Loop& loop_;
  const AgentSettings& settings_;
  std::string visited_;  ///< the list of `visits_`
  std::list<drivers::redis::Connection> visits_;
};

}  // namespace tools::agent
