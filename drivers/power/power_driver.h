// One way to wake one host, to read its power state, and to measure what it uses: a command, or a
// protocol (Wake-on-LAN, IPMI, Redfish, AMT). Waker (waker.h) uses a host's drivers in order.
//
// For all drivers: a call returns at once. Its `done` runs exactly once, on the loop, never from
// inside the call, and within the time limit of the settings. If the driver is destroyed earlier,
// `done` never runs. Waker makes one call at a time on a driver, and neither calls nor destroys it
// from inside its own `done`.
//
// Only power_off() may switch a host off. A wake must never do that, or reset the host.
#pragma once

#include "actors/base/units.h"
#include "actors/ports/host_wake.h"

namespace drivers::power {

using actors::Milliwatts;
using actors::ports::Done;
using actors::ports::Power;

inline constexpr const char* kNoWatts =
    "the BMC gives no watts; if the host is on, add it to `meters` (docs/energy.md)";

class PowerDriver {
 public:
  PowerDriver() = default;
  virtual ~PowerDriver() = default;
  PowerDriver(const PowerDriver&) = delete;
  PowerDriver& operator=(const PowerDriver&) = delete;

  /// True if `other` has the same settings, and this driver has something to keep, such as a
  /// session. A reload of conf.yaml then keeps this driver instead of `other`.
  virtual bool is_same_as(const PowerDriver& /*other*/) const { return false; }

  /// Asks the host to wake; harmless if it is awake. Success: the request was sent, or the host
  /// reads on, even if the request was refused.
  /// Errors: refused (the text says what to do), unreachable (no answer, nothing was done),
  /// outcome_unknown (no answer, but it may have been done).
  virtual void wake(Done<reactor::Unit> done) = 0;

  virtual bool powers_off() const { return false; }
  /// Call this only if powers_off() is true. Errors: as wake().
  virtual void power_off(
      Done<reactor::Unit> /*done*/) {  // NOLINT(performance-unnecessary-value-param)
    INVARIANT(false);
  }

  /// True if this driver can read the power state.
  virtual bool reads() const { return false; }
  /// Call this only if reads() is true. Errors: refused, unreachable, malformed.
  virtual void read(Done<Power> /*done*/) {  // NOLINT(performance-unnecessary-value-param)
    INVARIANT(false);
  }

  /// Names the device that read() asks. Another device has another text. It contains no secret.
  virtual std::string address() const { return {}; }
  /// True if the device may know the UUID of its server.
  virtual bool reads_uuid() const { return false; }
  /// Call this only if reads_uuid() is true. Empty: the device knows none. Errors: as read().
  virtual void read_uuid(
      Done<std::string> /*done*/) {  // NOLINT(performance-unnecessary-value-param)
    INVARIANT(false);
  }

  /// True if this driver can measure how much power the host uses.
  virtual bool measures() const { return false; }
  /// The least time between two calls of measure().
  virtual reactor::Duration min_measure_interval() const { return {}; }
  /// Call this only if measures() is true. Errors: as read(), and busy (the login works, but the
  /// BMC has no watts now, which is normal while the host is off or boots).
  virtual void measure(Done<Milliwatts> /*done*/) {  // NOLINT(performance-unnecessary-value-param)
    INVARIANT(false);
  }
};

}  // namespace drivers::power
