// The packing algorithm of the paper (§III-C): an overloaded warehouse node sends its busiest VM
// to a server node of its own; a VM that became idle returns to the first warehouse node with
// room.
#pragma once

#include "actors/policy/policy.h"

namespace actors {

class Paper2011 final : public Policy {
 public:
  Terms terms(const Pool& pool, const Host& host) const override;
  Plan plan(ClusterView& cluster) override;
};

}  // namespace actors
