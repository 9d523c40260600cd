// Makes drivers from their settings, and owns what they share.
#pragma once

#include <memory>

#include "drivers/power/ipmi_library.h"
#include "drivers/power/waker.h"
#include "drivers/settings.h"
#include "reactor/loop.h"

namespace drivers::power {

class PowerDriverFactory {
 public:
  /// The PowerDriverFactory must outlive the drivers that it makes.
  explicit PowerDriverFactory(reactor::Loop& loop) : loop_(loop) {}

  PoolDrivers make(const WakeSettings& settings);
  std::unique_ptr<PowerDriver> make(const WakeMethodSettings& way,
                                    reactor::Duration command_timeout);

 private:
  HostDrivers make(const HostPower& host, reactor::Duration command_timeout);

  reactor::Loop& loop_;
  std::unique_ptr<IpmiLibrary> ipmi_;  ///< created for the first driver that needs it
};

}  // namespace drivers::power
