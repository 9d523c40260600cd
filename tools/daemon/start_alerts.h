// The alerts about a controller's start. They cannot pass through the journal, because no
// controller leads yet, or ever will.
#pragma once

#include "actors/messages/change.h"
#include "drivers/config/config.h"
#include "drivers/local/exec_alert.h"

namespace tools::daemon {

/// Sends the alert `down`, and waits for alert.command. systemd starts a failed controller again
/// every five seconds, so a file remembers the alert, and it is repeated only after `alert.every`.
void raise_down(const drivers::config::Loaded& config, const std::string& why);
/// Ends the alert `down`, if an earlier start has raised it.
void clear_down(drivers::local::ExecAlert& command, const drivers::config::Loaded& config);
/// Sends the alert `damaged` once.
void raise_damaged(drivers::local::ExecAlert& command, const drivers::config::Loaded& config,
                   const actors::Reason& why);

}  // namespace tools::daemon
