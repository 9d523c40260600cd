// Wake-on-LAN, Redfish and AMT. Their functions block, so each call runs in a thread of its own: it
// holds up neither the loop nor calls to other hosts. Waker limits how many calls run at a time.
#pragma once

#include <condition_variable>
#include <functional>
#include <mutex>
#include <optional>
#include <stop_token>
#include <thread>
#include <type_traits>
#include <utility>

#include "drivers/power/http_client.h"
#include "drivers/power/power_driver.h"
#include "drivers/settings.h"
#include "reactor/loop.h"
#include "reactor/uv_handle.h"

namespace drivers::power {

/// Tells a function that nobody waits for its result any more. The function must then return at
/// once, because the loop waits for its thread.
using Stop = std::stop_token;

/// The connection to a BMC. It stays open, because a TLS handshake costs much more than a reading.
struct RedfishConnection {
  HttpClient http{{}};
  std::string resource;  ///< path that gave the last reading; empty: not known
};

// These return within the time limit of the settings. For their errors, see power_driver.h.
reactor::Result<reactor::Unit> wake_by(const WolSettings& settings, const Stop& stop);
reactor::Result<reactor::Unit> wake_by(const RedfishSettings& settings, const Stop& stop);
reactor::Result<Power> read_by(const RedfishSettings& settings, const Stop& stop);
reactor::Result<Milliwatts> measure_by(const RedfishSettings& settings, RedfishConnection& link,
                                       const Stop& stop);
reactor::Result<reactor::Unit> wake_by(const AmtSettings& settings, const Stop& stop);
reactor::Result<Power> read_by(const AmtSettings& settings, const Stop& stop);

/// Sleeps for `time`, or until `stop`.
void sleep_for(reactor::Duration time, const Stop& stop);

/// Runs one function at a time in a thread, and then `done` on the loop.
class ThreadCall {
 public:
  explicit ThreadCall(reactor::Loop& loop) : loop_(loop) {}

  /// If no thread can be started, only `done` runs. Neither runs from inside this call.
  void run(std::function<void(const Stop&)> function, reactor::Work done);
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
    run(woken_, done, [this](const Stop& stop) { return wake_by(settings_, stop); });
  }
  bool reads() const override { return Settings::kReads; }
  void read(Done<Power> done) override {
    if constexpr (Settings::kReads)
      run(power_, done, [this](const Stop& stop) { return read_by(settings_, stop); });
    else
      PowerDriver::read(done);
  }
  bool measures() const override { return std::is_same_v<Settings, RedfishSettings>; }
  void measure(Done<Milliwatts> done) override {
    if (!link_) link_.emplace();
    call_.keep_thread();
    if constexpr (std::is_same_v<Settings, RedfishSettings>)
      run(reading_, done, [this](const Stop& stop) { return measure_by(settings_, *link_, stop); });
    else
      PowerDriver::measure(done);
  }

 private:
  template <class T, class Function>
  void run(reactor::Result<T>& result, Done<T> done, Function function) {
    result = no_thread();
    call_.run([&result, function](const Stop& stop) { result = function(stop); },
              [&result, done = std::move(done)] { done(result); });
  }
  static reactor::Error no_thread() {
    return {reactor::Errc::unreachable, "nemuri can't start another thread; is there a limit?"};
  }

  const Settings settings_;
  reactor::Result<reactor::Unit> woken_ = no_thread();
  reactor::Result<Power> power_ = no_thread();
  reactor::Result<Milliwatts> reading_ = no_thread();
  std::optional<RedfishConnection> link_;
  ThreadCall call_;  ///< last member: its thread uses the others
};

}  // namespace drivers::power
