// Runs the solver `cbc` (Debian's coinor-cbc) as a program, so that nemuri need not link it.
#pragma once

#include <set>
#include <string>

#include "reactor/result.h"

namespace planners {

bool has_cbc();

/// Solves an integer program in the LP format, and returns the variables that are 1. Empty: the
/// solver found no solution. The limit counts nodes of the search, not time, so that each machine
/// gets the same answer. Errors: refused (the solver did not run, or gave no answer).
reactor::Result<std::set<std::string>> solve_with_cbc(const std::string& program, int max_nodes);

}  // namespace planners
