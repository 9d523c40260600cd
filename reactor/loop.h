// Wraps the libuv loop: turns, posted work, alarms, a 100 ms tick, signals.
//
// A turn is one round of the loop. It ends just before the loop waits for I/O again, so everything
// that arrived together is handled together, with one timestamp. Call all methods except post() on
// the loop's thread. Source: design.md §3, §4; bench.md on timers (one tick checks all deadlines).
#pragma once

#include <uv.h>

#include <deque>
#include <list>
#include <memory>
#include <mutex>
#include <optional>
#include <vector>

#include "reactor/alarms.h"
#include "reactor/scheduler.h"

namespace reactor {

class Loop final : public Scheduler {
 public:
  Loop();
  /// Closes its own handles and runs until they are closed. All other handles on uv() have to be
  /// closed before; an open one is a bug.
  ~Loop() override;
  Loop(const Loop&) = delete;
  Loop& operator=(const Loop&) = delete;

  Instant now() const override;
  void post(Work work) override;
  void after(Duration delay, Work work) override;

  /// Called at the end of each turn, in the order added.
  void on_turn_end(Work work) { turn_ends_.push_back(std::move(work)); }
  /// Called every 100 ms, in the order added; a late tick is skipped, not repeated.
  void on_tick(Work work);
  /// Called on the loop when the process gets `signum`.
  void on_signal(int signum, Work work);

  void run();   ///< runs the loop until stop() is called
  void stop();  ///< makes run() return at the end of this turn

  uv_loop_t* uv() { return &uv_; }

 private:
  struct Signal {
    uv_signal_t handle;
    Work work;
  };

  void run_posted();
  void run_due();
  void run_ticks();
  void arm();
  void end_turn();

  uv_loop_t uv_{};
  uv_async_t wake_{};
  uv_timer_t alarm_{};
  uv_timer_t tick_{};
  uv_prepare_t turn_end_{};
  bool ending_ = false;

  /// The time of the first now() in this turn. libuv updates its own clock during the turn.
  mutable std::optional<Instant> turn_time_;
  Alarms alarms_;
  std::deque<Work> turn_ends_, ticks_;  ///< a deque, because they may grow while they run
  std::list<std::unique_ptr<Signal>> signals_;

  std::mutex mutex_;
  std::vector<Work> posted_;  ///< under mutex_
};

}  // namespace reactor
