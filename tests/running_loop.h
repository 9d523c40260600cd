// A loop that runs until something is so, or a time limit is over.
#pragma once

#include <doctest/doctest.h>

#include <functional>

#include "reactor/loop.h"
#include "tests/temp_folder.h"

class RunningLoop {
 public:
  RunningLoop() {
    timer_.data = this;
    uv_timer_init(loop.uv(), &timer_);
    loop.on_turn_end([this] { look(); });
  }
  ~RunningLoop() {
    uv_close(reinterpret_cast<uv_handle_t*>(&timer_), nullptr);
    uv_run(loop.uv(), UV_RUN_NOWAIT);
  }
  RunningLoop(const RunningLoop&) = delete;
  RunningLoop& operator=(const RunningLoop&) = delete;

  /// Was it so in time? Looked at each turn, and every 2 ms.
  bool until(std::function<bool()> condition, reactor::Duration limit = reactor::Duration{30'000}) {
    condition_ = std::move(condition);
    met_ = false;
    uv_update_time(loop.uv());
    deadline_ = loop.now() + limit;
    uv_timer_start(&timer_, [](uv_timer_t*) {}, 2, 2);
    loop.run();
    uv_timer_stop(&timer_);
    condition_ = nullptr;
    return met_;
  }

  /// Also handles what came while the machine stood still.
  void run_for(reactor::Duration time) {
    static_cast<void>(until([] { return false; }, time));
    for (int turn = 0; turn < 3; ++turn)
      uv_run(loop.uv(), UV_RUN_NOWAIT);
  }

  reactor::Loop loop;

 private:
  void look() {
    met_ = condition_ && condition_();
    if (met_ || loop.now() >= deadline_) loop.stop();
  }

  uv_timer_t timer_{};
  std::function<bool()> condition_;
  reactor::Instant deadline_;
  bool met_ = false;
};
