// Wake-on-LAN, Redfish and AMT. Their functions block, so each call runs in a thread of its own: it
// holds up neither the loop nor calls to other hosts. Waker limits how many calls run at a time.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <stop_token>
#include <thread>
#include <utility>

#include "drivers/power/power_driver.h"
#include "drivers/settings.h"
#include "reactor/loop.h"
#include "reactor/uv_handle.h"

namespace drivers::power {

/// Tells a function that nobody waits for its result any more. The function must then return at
/// once, because the loop waits for its thread.
using Stop = std::stop_token;

// These return within the time limit of the settings. For their errors, see power_driver.h.
reactor::Result<reactor::Unit> wake_by(const WolSettings& settings, const Stop& stop);
reactor::Result<reactor::Unit> wake_by(const AmtSettings& settings, const Stop& stop);
reactor::Result<Power> read_by(const AmtSettings& settings, const Stop& stop);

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
  /// Passes the function's result to `done`, by way of `result`, which must outlive the thread.
  template <class T, class Function>
  void run(reactor::Result<T>& result, Done<T> done, Function function) {
    result = no_thread();
    run([&result, function](const Stop& stop) { result = function(stop); },
        [&result, done = std::move(done)] { done(result); });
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

template <class Settings>
class ThreadedDriver final : public PowerDriver {
 public:
  ThreadedDriver(reactor::Loop& loop, Settings settings)
      : settings_(std::move(settings)), call_(loop) {}

  void wake(Done<reactor::Unit> done) override {
    call_.run(woken_, done, [this](const Stop& stop) { return wake_by(settings_, stop); });
  }
  bool reads() const override { return Settings::kReads; }
  void read(Done<Power> done) override {
    if constexpr (Settings::kReads)
      call_.run(power_, done, [this](const Stop& stop) { return read_by(settings_, stop); });
    else
      PowerDriver::read(done);
  }
  std::string address() const override {
    if constexpr (Settings::kReads) return std::string{Settings::kKind} + ' ' + settings_.url;
    return {};
  }

 private:
  const Settings settings_;
  reactor::Result<reactor::Unit> woken_ = no_thread();
  reactor::Result<Power> power_ = no_thread();
  ThreadCall call_;  ///< last member: its thread uses the others
};

}  // namespace drivers::power
