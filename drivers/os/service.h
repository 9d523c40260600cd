// Functions for nemuri as a systemd service. Outside systemd, report_ready() does nothing.
#pragma once

#include <string>

#include "reactor/loop.h"
#include "reactor/result.h"

namespace drivers::os {

/// Tells systemd that this service is ready, and every ten seconds that its loop still runs. If the
/// loop hangs, systemd restarts the service (WatchdogSec=).
void report_ready(reactor::Loop& loop);

/// Replaces this process by a new start of the program, with the same arguments and process id.
/// Runs no destructors. Exits with 1 if that fails.
[[noreturn]] void start_again();

/// Raises the open file limit to 65 536 if possible. A shell's 1 024 are too few for a large
/// pool.
void allow_many_files();

/// Changes from root to the user `nemuri`, if `state_dir` belongs to this user. If the folder does
/// not exist yet, its parent counts.
reactor::Result<reactor::Unit> become_service_user(const std::string& state_dir);

}  // namespace drivers::os
