// Watt meters for hosts and network switches. They measure from outside (BMC, PDU, plug), so they
// also measure a sleeping host (paper §III-B.2: one reading a second, ±2 %).
//
// Readings arrive on the loop, never from inside watch(). Readings of one target arrive in time
// order. A meter may stop sending without any error.
#pragma once

#include "actors/base/ids.h"
#include "actors/base/units.h"
#include "reactor/time.h"

namespace actors::ports {

struct MeterFacts {
  std::string source;  ///< "ipmi", "http" and so on
  std::int64_t accuracy_pct = 0;
  reactor::Duration every{1'000};  ///< time between two readings
  bool of_switch = false;          ///< true: the meter measures a network switch, not a host
};

struct MeterReading {
  MeteredId target;
  reactor::Instant at;  ///< when it arrived
  Milliwatts power;     ///< mean since the last reading or current value, depending on the meter
  MeterFacts meter{};
  std::string fault{};  ///< why `power` is missing; empty: it is valid
};

class MeterListener {
 public:
  virtual ~MeterListener() = default;
  virtual void read(const MeterReading& reading) = 0;
};

class Meter {
 public:
  virtual ~Meter() = default;

  /// Sends all future readings to `listener`, which must outlive the loop's last turn.
  virtual void watch(MeterListener& listener) = 0;
};

}  // namespace actors::ports
