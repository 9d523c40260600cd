// Requests of operators to the controller of a World.
#pragma once

#include <doctest/doctest.h>

#include "actors/commands/operations.h"
#include "tests/actors/fixture.h"

namespace requests {

using namespace actors;

/// Only checks the command.
commands::Decision decide(const World& world, const auto&... request) {
  return commands::accept({world.now(), world.reconciler()}, request...);
}

/// A client that has sent a command, and waits for it.
class Client {
 public:
  Client(World& world, const auto& request) : world_(world), seen_(world.changes().size()) {
    const auto decision = decide(world, request);
    if (!decision.ok()) FAIL(decision.error().detail);
    last.operation = operations_.add({world.now(), world.reconciler()}, decision.value());
    for (const Input& input : decision.value().inputs)
      world.give(input);
  }

  /// False: the command is not done after this time.
  bool ends_within(Duration limit) {
    return world_.run_until([this] { return poll(); }, limit);
  }

  api::Progress last;

 private:
  bool poll() {
    for (; seen_ < world_.changes().size(); ++seen_)
      operations_.note({world_.changes()[seen_]});
    if (last.operation)
      last = operations_.progress({world_.now(), world_.reconciler()}, *last.operation).value();
    return !last.operation;
  }

  World& world_;
  std::size_t seen_;
  commands::Operations operations_;
};

}  // namespace requests
