// Repairs an append-only file of Redis that takes too long to load.
//
// At its start, Redis repeats all commands since it last rewrote this file. A host can choose
// commands that are quick when it sends them, but take hours to repeat.
#pragma once

#include <string>

#include "reactor/result.h"

namespace drivers::redis {

/// Removes the commands for the hosts' streams `stats:H` and `replies:H`. This loses the samples
/// and replies since the last rewrite, and nothing else. `folder` is the working folder of a server
/// that does not run. Errors: refused.
reactor::Result<reactor::Unit> drop_commands_of_hosts(const std::string& folder);

}  // namespace drivers::redis
