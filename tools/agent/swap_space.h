// Finds the swap that the operator has approved for guests, and checks that it is fit for them.
// Source: memory.md.
#pragma once

#include "actors/ports/memory.h"
#include "tools/agent/agent_settings.h"

namespace tools::agent {

struct ApprovedSwap {
  actors::ports::SwapSpace space;  ///< its size includes what is in use
  actors::Kib used{};
};

/// Reads only small files of /proc and /sys.
ApprovedSwap read_approved_swap(const AgentSettings& settings);

}  // namespace tools::agent
