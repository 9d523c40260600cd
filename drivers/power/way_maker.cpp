#include "drivers/power/way_maker.h"

#include "drivers/power/exec_way.h"
#include "drivers/power/ipmi_way.h"
#include "drivers/power/ipmitool_way.h"
#include "drivers/power/thread_way.h"

namespace drivers::power {

namespace {

struct Maker {
  reactor::Loop& loop;
  std::unique_ptr<IpmiLibrary>& ipmi;
  reactor::Duration exec_limit;

  using Made = std::unique_ptr<Way>;
  Made operator()(const ExecSettings& settings) const {
    return std::make_unique<ExecWay>(loop, ExecWay::Commands{.wake = settings.argv, .read = {}},
                                     exec_limit);
  }
  Made operator()(const IpmiSettings& settings) const {
    constexpr std::int64_t kSuiteOfTheLibrary = 3;
    if (settings.cipher_suite != kSuiteOfTheLibrary)
      return std::make_unique<IpmitoolWay>(loop, settings);
    if (ipmi == nullptr) ipmi = std::make_unique<IpmiLibrary>(loop);
    return std::make_unique<IpmiWay>(loop, *ipmi, settings);
  }
  template <class Settings>
  Made operator()(const Settings& settings) const {
    return std::make_unique<ThreadWay<Settings>>(loop, settings);
  }
};

}  // namespace

std::unique_ptr<Way> WayMaker::make(const WaySettings& way, reactor::Duration exec_limit) {
  return std::visit(Maker{loop_, ipmi_, exec_limit}, way);
}

HostWays WayMaker::make(const HostPower& host, reactor::Duration exec_limit) {
  HostWays out;
  for (const WaySettings& way : host.wake)
    out.wake.push_back(make(way, exec_limit));
  if (!host.power_command.empty())
    out.reader = std::make_unique<ExecWay>(
        loop_, ExecWay::Commands{.wake = {}, .read = host.power_command}, exec_limit);
  return out;
}

PoolWays WayMaker::make(const WakeSettings& settings) {
  PoolWays out;
  for (const auto& [name, host] : settings.hosts)
    out.emplace(name, make(host, settings.exec_limit));
  return out;
}

}  // namespace drivers::power
