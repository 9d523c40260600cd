// Watt meters on hosts and network switches, as seen from outside (BMC, PDU, plug): a sleeping host
// is measured too (paper §III-B.2: one reading a second, ±2 %).
//
// Readings come on the loop, never from inside watch(), and those of one target in the order of
// their time. A meter may also fall silent without a word.
#pragma once

#include "actors/ports/ids.h"
#include "actors/ports/units.h"
#include "reactor/time.h"

namespace actors::ports {

struct MeterFacts {
  std::string source;  ///< "ipmi", "http" and so on
  std::int64_t accuracy_pct = 0;
  reactor::Duration every{1'000};  ///< between two readings
  bool of_switch = false;          ///< false: of a host
};

struct MeterReading {
  MeteredId target;
  reactor::Instant at;  ///< when it arrived
  Milliwatts power;     ///< mean since the reading before, or at that moment, as the meter does
  MeterFacts meter{};
  std::string fault{};  ///< why there is no `power`; empty: there is
};

class MeterListener {
 public:
  virtual ~MeterListener() = default;
  virtual void read(const MeterReading& reading) = 0;
};

class Meter {
 public:
  virtual ~Meter() = default;

  /// Readings of all targets go there from now on; it must outlive the loop's last turn.
  virtual void watch(MeterListener& listener) = 0;
};

}  // namespace actors::ports
