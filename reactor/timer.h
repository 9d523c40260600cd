// A timer that can be cancelled, unlike Loop::after(). Its destructor cancels it.
#pragma once

#include "reactor/loop.h"

namespace reactor {

class Timer {
 public:
  Timer(Loop& loop, Work work);
  /// Cancels: `work` does not run any more. May be called from inside `work`.
  ~Timer();
  Timer(const Timer&) = delete;
  Timer& operator=(const Timer&) = delete;

  /// Runs `work` after `delay`, then each `period` if that is not zero. Replaces an earlier start.
  void start(Duration delay, Duration period = {});
  void stop();

 private:
  struct Held;
  Held* held_;  ///< lives until libuv has closed its handle, after the Timer
};

}  // namespace reactor
