#include "drivers/power/power_driver_factory.h"

#include "drivers/power/exec_driver.h"
#include "drivers/power/ipmi_driver.h"
#include "drivers/power/ipmitool_driver.h"
#include "drivers/power/redfish_driver.h"

namespace drivers::power {

namespace {

struct Maker {
  reactor::Loop& loop;
  std::unique_ptr<IpmiLibrary>& ipmi;
  reactor::Duration command_timeout;

  using Made = std::unique_ptr<PowerDriver>;
  Made operator()(const ExecSettings& settings) const {
    return std::make_unique<ExecDriver>(
        loop, ExecDriver::Commands{.wake = settings.argv, .read = {}}, command_timeout);
  }
  Made operator()(const IpmiSettings& settings) const {
    constexpr std::int64_t kSuiteOfTheLibrary = 3;
    if (settings.cipher_suite != kSuiteOfTheLibrary)
      return std::make_unique<IpmitoolDriver>(loop, settings);
    if (ipmi == nullptr) ipmi = std::make_unique<IpmiLibrary>(loop);
    return std::make_unique<IpmiDriver>(loop, *ipmi, settings);
  }
  Made operator()(const RedfishSettings& settings) const {
    return std::make_unique<RedfishDriver>(loop, settings);
  }
  template <class Settings>
  Made operator()(const Settings& settings) const {
    return std::make_unique<ThreadedDriver<Settings>>(loop, settings);
  }
};

}  // namespace

std::unique_ptr<PowerDriver> PowerDriverFactory::make(const WakeMethodSettings& way,
                                                      reactor::Duration command_timeout) {
  return std::visit(Maker{loop_, ipmi_, command_timeout}, way);
}

HostDrivers PowerDriverFactory::make(const HostPower& host, reactor::Duration command_timeout) {
  HostDrivers out;
  for (const WakeMethodSettings& way : host.wake)
    out.wake.push_back(make(way, command_timeout));
  if (!host.power_command.empty())
    out.reader = std::make_unique<ExecDriver>(
        loop_, ExecDriver::Commands{.wake = {}, .read = host.power_command}, command_timeout);
  return out;
}

PoolDrivers PowerDriverFactory::make(const WakeSettings& settings) {
  PoolDrivers out;
  for (const auto& [name, host] : settings.hosts)
    out.emplace(name, make(host, settings.command_timeout));
  return out;
}

}  // namespace drivers::power
