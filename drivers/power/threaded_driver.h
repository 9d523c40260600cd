// Runs the blocking functions of Wake-on-LAN, BMCs and meters. Each call has a thread of its own,
// so it holds up neither the loop nor calls to other hosts. Waker limits how many calls run at a
// time.
#pragma once

#include <condition_variable>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <thread>
#include <utility>

#include "drivers/os/child.h"
#include "drivers/power/power_driver.h"
#include "drivers/settings.h"
#include "reactor/loop.h"
#include "reactor/uv_handle.h"

namespace drivers::power {

/// Tells a function that nobody waits for its result any more. The function must then return at
/// once, because the loop waits for its thread.
using Stop = std::stop_token;

/// For its errors, see PowerDriver::wake().
reactor::Result<reactor::Unit> wake_by(const WolSettings& settings, const Stop& stop);

/// Sleeps for `time`, or until `stop`.
void sleep_for(reactor::Duration time, const Stop& stop);

inline reactor::Error no_thread() {
  return {reactor::Errc::unreachable, "nemuri can't start another thread; is there a limit?"};
}

/// Runs one function at a time in a thread, and then `done` on the loop.
class ThreadCall {
 public:
  explicit ThreadCall(reactor::Loop& loop) : loop_(loop) {}

  /// If no thread can be started, only `done` runs. Neither runs from inside this call.
  void run(std::function<void(const Stop&)> function, reactor::Work done);
  /// Passes the function's result to `done`.
  template <class T>
  void run(Done<T> done, std::function<reactor::Result<T>(const Stop&)> function) {
    const auto result = std::make_shared<reactor::Result<T>>(no_thread());
    run([result, function = std::move(function)](const Stop& stop) { *result = function(stop); },
        [result, done = std::move(done)] { done(*result); });
  }
  /// From now on, keeps the thread for the next function. This is cheaper for frequent calls.
  void keep_thread() { keeps_ = true; }

 private:
  void serve(const Stop& stop);
  void end();

  reactor::Loop& loop_;
  bool keeps_ = false;
  std::mutex mutex_;
  std::condition_variable_any changed_;
  std::function<void(const Stop&)> next_;  ///< guarded by mutex_
  reactor::Work done_;
  reactor::Owned<uv_async_t> ended_;
  std::jthread thread_;  ///< last member, so that it stops before the others are destroyed
};

/// Runs the function in a thread that has no owner. The loop's destructor waits for it.
void run_in_background(reactor::Loop& loop, std::function<void(const Stop&)> function);

/// Lets a thread run a program and wait for it. The program is a child of the loop. A loop for each
/// thread would need too many file descriptors in a large pool.
class BlockingChild {
 public:
  /// Create and destroy this object on the loop, while no thread is in run().
  explicit BlockingChild(reactor::Loop& loop);

  /// For one thread at a time. After `stop`, it returns at once, and its result means nothing.
  os::ChildResult run(const os::Command& command, const Stop& stop);

 private:
  void start();

  std::mutex mutex_;
  std::condition_variable_any ended_;
  std::optional<os::Command> command_;     ///< guarded by mutex_
  std::optional<os::ChildResult> result_;  ///< guarded by mutex_
  os::Children children_;
  reactor::Owned<uv_async_t> asked_;
};

/// The driver of a method that can only wake, by its wake_by().
template <class Settings>
class ThreadedDriver final : public PowerDriver {
 public:
  ThreadedDriver(reactor::Loop& loop, Settings settings)
      : settings_(std::move(settings)), call_(loop) {}

  void wake(Done<reactor::Unit> done) override {
    call_.run<reactor::Unit>(done, [this](const Stop& stop) { return wake_by(settings_, stop); });
  }

 private:
  const Settings settings_;
  ThreadCall call_;  ///< last member: its thread uses the others
};

}  // namespace drivers::power
