// A policy reads the pool and proposes what to do. It has no state. Admission and VM actors
// check each proposal (hold, ticket, room) and may refuse it.
// Source: design.md §4 "Who decides what"; paper §III-C ("independent of packing algorithms").
#pragma once

#include <memory>

#include "actors/pool/pool.h"

namespace actors {

struct Move {
  VmId vm;
  HostId to;
  Motive motive = Motive::idle;
  Reason why;
};
/// The VM does not move now, because no host has room or it no longer has to.
struct Stay {
  VmId vm;
  Reason why;
};
/// VMs should leave this host, but none can: it is overloaded, in maintenance, needs room, or a
/// rule is broken there. The tail reports this once.
struct Say {
  HostId host;
  Reason why;
};
using Proposal = std::variant<Move, Stay, Say>;

/// What may have changed since the last plan.
struct Scope {
  std::vector<const Host*> hosts;  ///< hosts whose load, VMs or tickets changed
  bool room_changed = true;        ///< some host has more or less room for VMs, or another state
  bool drains = true;  ///< hosts may be emptied now; rarely true, because planning this is slow
};

class Policy {
 public:
  virtual ~Policy() = default;
  /// When VMs may leave this host, and how many it takes.
  virtual Terms terms(const Pool& pool, const Host& host) const = 0;
  virtual std::vector<Proposal> plan(reactor::Instant now, const Pool& pool,
                                     const Scope& scope) const = 0;
};

/// Creates the policy with this name (`policy` in conf.yaml). Null: there is no such policy.
std::unique_ptr<Policy> make_policy(std::string_view name);
/// Names that make_policy() knows.
std::vector<std::string_view> policy_names();

}  // namespace actors
