// Repairs an append-only file that Redis cannot load because of a host's commands.
//
// At its start, Redis repeats all commands since it last rewrote this file. A host can choose
// commands that are quick when it sends them, but take hours to repeat. And Redis 7.0 sometimes
// accepts a command whose name contains a NUL, but refuses it at the next start.
#pragma once

#include <string>

#include "reactor/result.h"

namespace drivers::redis {

/// Removes the commands for the hosts' streams `stats:H` and `replies:H`, those with a NUL in their
/// name, and all hellos of a host except the last. This loses the samples and replies since the
/// last rewrite. `folder` is the working folder of a server that does not run. Returns true if it
/// removed something. Errors: refused.
reactor::Result<bool> drop_commands_of_hosts(const std::string& folder);

}  // namespace drivers::redis
