// One line of the tail: what changed, from which state to which, and why.
#pragma once

#include "actors/reason.h"

namespace actors {

enum class ActorKind { vm, host, migration, pool };
constexpr auto names(ActorKind) {
  return std::array{"vm"sv, "host"sv, "migration"sv, "pool"sv};
}

/// The states of the pool. Tail lines that report no change of state show `running` instead.
enum class PoolState { leading, held, blind, paused };
constexpr auto names(PoolState) {
  return std::array{"leading"sv, "held"sv, "blind"sv, "paused"sv};
}

struct Change {
  ActorKind kind = ActorKind::pool;
  std::string id;        ///< UUID, host name, migration id, or the pool's name
  std::string name;      ///< for people
  std::string from, to;  ///< equal: an event without a change of state
  Reason reason;
  std::string vm, host;  ///< the VM and host involved; for `nemuri tail --vm` and `--host`
  static void fields(auto& archive, auto& self) {
    archive("actor", self.kind)("id", self.id)("name", self.name)("from", self.from);
    archive("to", self.to)("reason", self.reason)("vm", self.vm)("host", self.host);
  }
};

}  // namespace actors
