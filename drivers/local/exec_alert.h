// Tells people about an alert with the command in `alert.command`. The command gets the alert as
// one line of JSON on its standard input (docs/alerts.md), and runs without a shell.
//
// Only one command runs at a time, so that an alert's end never arrives before its beginning.
#pragma once

#include <deque>

#include "actors/ports/done.h"
#include "drivers/os/child.h"
#include "drivers/settings.h"

namespace drivers::local {

/// If this many alerts wait, tell() fails for further ones. nemuri repeats an alert later, but does
/// not repeat the message that an alert has ended.
inline constexpr std::size_t kMaxAlertsWaiting = 100;

class ExecAlert {
 public:
  ExecAlert(reactor::Loop& loop, AlertCommand settings)
      : loop_(loop), settings_(std::move(settings)), children_(loop) {}

  /// The new settings apply to the next alerts.
  void configure(AlertCommand settings) { settings_ = std::move(settings); }

  /// `done` runs once, on the loop, and never from inside the call. It never runs if there is no
  /// command. Errors: refused, unreachable (too many wait), outcome_unknown (killed after `limit`).
  void tell(const std::string& line, actors::ports::Done<reactor::Unit> done);

 private:
  struct Alert {
    os::Command command;
    actors::ports::Done<reactor::Unit> done;
  };
  void serve();

  reactor::Loop& loop_;
  AlertCommand settings_;
  std::deque<Alert> waiting_;
  os::Children children_;
};

}  // namespace drivers::local
