// The protocol of a device that controls a host's power from outside: IPMI, Redfish or Intel AMT.
// Here, all three are called a BMC (baseboard management controller).
//
// A protocol only translates. It makes one try, and says by the error code what has happened.
// BmcDriver (bmc_driver.h) decides how long to wait, what to repeat, and when a session ends.
#pragma once

#include <chrono>
#include <memory>
#include <stop_token>
#include <string>

#include "drivers/power/power_driver.h"
#include "drivers/settings.h"
#include "reactor/loop.h"

namespace drivers::power {

/// The end of one call to a BMC. Each request of the call may use all the time that is left.
class Deadline {
 public:
  Deadline(reactor::Duration timeout, std::stop_token stop)
      : timeout_(timeout), stop_(std::move(stop)) {}

  /// The time for the whole call.
  reactor::Duration timeout() const { return timeout_; }
  /// The time for one try to connect, with its TLS handshake. Sleeping firmware misses the first
  /// packets, and TCP repeats them less and less often. A new connection begins with short pauses.
  reactor::Duration connect_timeout() const { return timeout_ / 3; }
  /// Zero after the deadline, or if nobody waits for the result any more.
  reactor::Duration left() const {
    if (stop_.stop_requested()) return {};
    const auto used = std::chrono::steady_clock::now() - began_;
    return std::max(timeout_ - std::chrono::ceil<reactor::Duration>(used), reactor::Duration{});
  }
  const std::stop_token& stop() const { return stop_; }

 private:
  std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  reactor::Duration timeout_;
  std::stop_token stop_;
};

/// The functions that take a Deadline block until then at most. One thread at a time calls them.
/// They log in if necessary, and may keep their session and what they learn for later calls.
///
/// Errors:
/// - unreachable: the request did not arrive, or the BMC is overloaded.
/// - outcome_unknown: the request may have arrived, but there is no usable answer.
/// - busy: the BMC refuses the request in the present state of the host.
/// - refused: another try would be refused, too.
/// - malformed: the device does not speak this protocol.
class Bmc {
 public:
  /// Which of the optional functions the protocol has.
  struct Features {
    bool power_off = false, uuid = false, watts = false;
    reactor::Duration min_measure_interval{};
  };

  Bmc() = default;
  virtual ~Bmc() = default;
  Bmc(const Bmc&) = delete;
  Bmc& operator=(const Bmc&) = delete;

  virtual Features features() const { return {}; }
  /// See PowerDriver::address(). A host's record stores this text, so its form must not change.
  virtual std::string address() const = 0;
  /// Names the device at the beginning of an error text.
  virtual std::string label() const = 0;

  /// Success: the BMC has accepted the request. Never switches the host off, also if repeated.
  virtual reactor::Result<reactor::Unit> power_on(const Deadline& deadline) = 0;
  virtual reactor::Result<Power> read(const Deadline& deadline) = 0;
  /// True if the host is on, and is not known to be going down. False also if that cannot be read.
  virtual bool stays_on(const Deadline& deadline) {
    const auto power = read(deadline);
    return power.ok() && power.value() == Power::on;
  }
  virtual reactor::Result<reactor::Unit> power_off(const Deadline& /*deadline*/) {
    INVARIANT(false);
  }
  virtual reactor::Result<std::string> read_uuid(const Deadline& /*deadline*/) { INVARIANT(false); }
  virtual reactor::Result<Milliwatts> measure(const Deadline& /*deadline*/) { INVARIANT(false); }

  /// True if a session stays open on the BMC until start_over() ends it.
  virtual bool has_session() const { return false; }
  /// Logs out, and forgets what the BMC offers.
  virtual void start_over(const Deadline& /*deadline*/) {}
};

// Each protocol is in its own file. None of these functions talks to the device.
std::unique_ptr<Bmc> make_bmc(reactor::Loop& loop, const IpmiSettings& settings);
std::unique_ptr<Bmc> make_bmc(reactor::Loop& loop, const RedfishSettings& settings);
std::unique_ptr<Bmc> make_bmc(reactor::Loop& loop, const AmtSettings& settings);

}  // namespace drivers::power
