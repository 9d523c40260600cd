// The copier: the only part of nemuri that changes disks. It is a unit of its own, so that the
// agent needs no such rights. Source: design.md §18.
#pragma once

#include "tools/agent/agent_settings.h"

namespace tools::copier {

/// Reads one DiskOrder as a line of JSON from standard input, and follows it. Writes each
/// DiskReport as a line to standard output. If the input ends, a copy is called off, but other
/// steps go on. Returns the exit code.
int run_copier(const agent::AgentSettings& settings);

}  // namespace tools::copier
