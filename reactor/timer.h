// A timer that can be cancelled, unlike Loop::after(). Its destructor cancels it.
#pragma once

#include "reactor/loop.h"

namespace reactor {

class Timer {
 public:
  Timer(Loop& loop, Work work);
  /// Cancels the timer. `work` may destroy its own Timer.
  ~Timer();
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  /// Runs `work` after `delay`, then each `period` if that is not zero. Replaces an earlier start.
  void start(Duration delay, Duration period = {});
  void stop();

 private:
  struct Held;
  Held* held_;  ///< outlives the Timer, until libuv has closed the handle
};

}  // namespace reactor
