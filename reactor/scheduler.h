// The interface of a loop: the time of this turn, and calls at a later time. Loop (libuv) and
// VirtualLoop (virtual time) both implement it, so drivers, models and tests run on either of them.
#pragma once

#include <functional>

#include "reactor/time.h"

namespace reactor {

using Work = std::function<void()>;

class Scheduler {
 public:
  virtual ~Scheduler() = default;

  /// The time of this turn. The clock is read once a turn. Call this only on the loop.
  virtual Instant now() const = 0;

  /// Runs `work` on the loop, never from inside this call, in the order posted. Thread-safe.
  virtual void post(Work work) = 0;

  /// Runs `work` once, on the loop, after `delay`. Work for the same time runs in the order of the
  /// calls. It cannot be cancelled, so `work` must check whether it is still wanted. Call this only
  /// on the loop.
  virtual void after(Duration delay, Work work) = 0;
};

}  // namespace reactor
