// Runs the operator's own commands: one wakes the host (`hosts[].wake: exec`), one reads its power
// state (`hosts[].power_command`).
//
// Exit status 0 means that the request was sent. Any other status, or a command that cannot start,
// is `refused`. If a command had to be killed, the result is `outcome_unknown`.
#pragma once

#include "drivers/os/child.h"
#include "drivers/power/power_driver.h"

namespace drivers::power {

class ExecDriver final : public PowerDriver {
 public:
  /// Both are argument lists. An empty list means that there is no such command.
  struct Commands {
    std::vector<std::string> wake, read;
  };

  ExecDriver(reactor::Loop& loop, Commands commands, reactor::Duration limit)
      : commands_(std::move(commands)), limit_(limit), children_(loop) {}

  void wake(Done<reactor::Unit> done) override;
  bool reads() const override { return !commands_.read.empty(); }
  /// The command must print only one word: on, asleep or off.
  void read(Done<Power> done) override;
  std::string address() const override;

 private:
  Commands commands_;
  reactor::Duration limit_;
  os::Children children_;
};

}  // namespace drivers::power
