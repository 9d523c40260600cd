// Makes ways from their settings, and owns what they share.
#pragma once

#include <memory>

#include "drivers/power/ipmi_library.h"
#include "drivers/power/waker.h"
#include "drivers/settings.h"
#include "reactor/loop.h"

namespace drivers::power {

class WayMaker {
 public:
  /// The WayMaker must outlive the ways that it makes.
  explicit WayMaker(reactor::Loop& loop) : loop_(loop) {}

  PoolWays make(const WakeSettings& settings);
  std::unique_ptr<Way> make(const WaySettings& way, reactor::Duration exec_limit);

 private:
  HostWays make(const HostPower& host, reactor::Duration exec_limit);

  reactor::Loop& loop_;
  std::unique_ptr<IpmiLibrary> ipmi_;  ///< created for the first way that needs it
};

}  // namespace drivers::power
