#include "drivers/power/power_driver_factory.h"

#include "drivers/power/bmc_driver.h"
#include "drivers/power/exec_driver.h"

namespace drivers::power {

namespace {

struct Maker {
  reactor::Loop& loop;
  reactor::Duration command_timeout;

  using Made = std::unique_ptr<PowerDriver>;
  Made operator()(const ExecSettings& settings) const {
    return std::make_unique<ExecDriver>(
        loop, ExecDriver::Commands{.wake = settings.argv, .read = {}}, command_timeout);
  }
  template <class Settings>
  Made operator()(const Settings& settings) const {
    if constexpr (Settings::kReads)
      return std::make_unique<BmcDriver>(loop, settings);
    else
      return std::make_unique<ThreadedDriver<Settings>>(loop, settings);
  }
};

}  // namespace

std::unique_ptr<PowerDriver> make_driver(reactor::Loop& loop, const WakeMethodSettings& method,
                                         reactor::Duration command_timeout) {
  return std::visit(Maker{loop, command_timeout}, method);
}

PoolDrivers make_drivers(reactor::Loop& loop, const WakeSettings& settings) {
  PoolDrivers out;
  for (const auto& [name, host] : settings.hosts) {
    HostDrivers& drivers = out[name];
    for (const WakeMethodSettings& method : host.wake)
      drivers.wake.push_back(make_driver(loop, method, settings.command_timeout));
    if (!host.power_command.empty())
      drivers.reader = std::make_unique<ExecDriver>(
          loop, ExecDriver::Commands{.wake = {}, .read = host.power_command},
          settings.command_timeout);
  }
  return out;
}

}  // namespace drivers::power
