// Makes power drivers from their settings.
#pragma once

#include <memory>

#include "drivers/power/waker.h"
#include "drivers/settings.h"
#include "reactor/loop.h"

namespace drivers::power {

/// `command_timeout` is only for the method `exec`.
std::unique_ptr<PowerDriver> make_driver(reactor::Loop& loop, const WakeMethodSettings& method,
                                         reactor::Duration command_timeout);
PoolDrivers make_drivers(reactor::Loop& loop, const WakeSettings& settings);

}  // namespace drivers::power
