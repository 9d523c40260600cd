// Puts this host to sleep and reports when it is awake again.
//
// Call check() before the agent announces the sleep, to find problems early. It checks the suspend
// method, the network device that must wake the host, and the alarm of the host's clock. sleep()
// verifies that the host really slept, unless a suspend command is used.
//
// All this blocks, so it runs on a thread. Nothing can stop that thread, and the destructor waits
// for it.
#pragma once

#include <functional>
#include <optional>

#include "actors/agent/suspend_machine.h"
#include "reactor/loop.h"
#include "reactor/thread_pool.h"
#include "tools/agent/agent_settings.h"
#include "tools/agent/files.h"

namespace tools::agent {

/// Puts this host to sleep in the way that the settings select: a command of the operator, logind,
/// or /sys/power/state.
///
/// Blocks until the host is awake again, or did not fall asleep. The kernel can accept a suspend
/// that then does not happen, so success is no proof of a sleep. With `only_check`, the host stays
/// awake, but `deep` is still selected in mem_sleep. A command always passes the check, because
/// only running it would show whether it works.
Failure suspend(const AgentSettings& settings, bool only_check);

/// True if the host has S3, or the settings have a suspend command.
bool can_suspend(const AgentSettings& settings);

/// Asks logind, or else the program `poweroff`, for a poweroff or a reboot. Returns when it has
/// begun.
Failure shut_down(const AgentSettings& settings, actors::ports::SleepMode mode, bool only_check);

/// Blocks while logind puts this host to sleep, perhaps for an earlier agent. A new agent must not
/// report during this time, or the controller would move VMs to the host.
void wait_for_pending_sleep(const AgentSettings& settings);

struct SleepOutcome {
  Failure failure;
  reactor::Duration slept{};  ///< how long the host slept; with a command: how long it ran
};

struct Clocks {
  std::function<reactor::Duration()> boottime = agent::boottime, steady = steady_time;
};

class Sleeper {
 public:
  Sleeper(reactor::Loop& loop, const AgentSettings& settings, Clocks clocks = {});

  /// Checks whether the host could sleep now. `done` runs exactly once, on the loop, never from
  /// inside the call. The same holds for sleep(), but not after a shutdown has begun: the host must
  /// not report again, because it could go off at any moment.
  void check(const actors::agent::SleepPlan& plan, std::function<void(Failure)> done);
  void sleep(const actors::agent::SleepPlan& plan, std::function<void(SleepOutcome)> done);

 private:
  template <class Result>
  void run(std::function<Result()> work, std::function<void(Result)> done);
  Failure check_now(const actors::agent::SleepPlan& plan);
  SleepOutcome suspend_now(const actors::agent::SleepPlan& plan);
  Failure power_off_now(const actors::agent::SleepPlan& plan);

  reactor::Loop& loop_;
  const AgentSettings& settings_;
  const Clocks clocks_;
  reactor::ThreadPool pool_;  ///< one thread, which uses the other members
};

}  // namespace tools::agent
