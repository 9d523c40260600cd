// nemuri settings: explains the settings of conf.yaml.
#include <cstdio>
#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "drivers/config/hosts.h"
#include "drivers/config/table.h"
#include "drivers/config/wake_methods.h"
#include "tools/cli/commands.h"

namespace tools::cli {

namespace {

void add_table(actors::Json& list, const std::string& prefix, const drivers::config::Table& table) {
  for (const drivers::config::Setting& setting : table)
    if (!setting.help.empty())
      list.push_back({{"key", prefix + setting.key},
                      {"default", show(setting)},
                      {"allowed", allowed(setting)},
                      {"needs_restart", setting.takes == drivers::config::Takes::restart},
                      {"help", setting.help}});
}

actors::Json all_settings() {
  using namespace drivers::config;
  Loaded defaults;
  defaults.settings.policy = "pack";  // as for hosts without roles
  actors::HostConfig host;
  drivers::HostPower power;
  actors::VmRule rule;
  drivers::MeterSettings meter;
  actors::Json list = actors::Json::array();
  add_table(list, "", settings_table(defaults));
  add_table(list, "hosts[].", host_table(host, power));
  for (drivers::WakeMethodSettings method : wake_methods())
    add_table(list, "hosts[].wake[]." + std::string{drivers::kind_of(method)} + ".",
              wake_method_table(method));
  add_table(list, "rules[].", rule_table(rule));
  add_table(list, "meters[].", meter_table(meter));
  return {{"type", "settings"}, {"settings", std::move(list)}};
}

}  // namespace

int print_settings(bool json) {
  const std::string text =
      json ? actors::print_json(all_settings()) + "\n" : drivers::config::reference();
  return std::fputs(text.c_str(), stdout) < 0 ? kFailed : 0;
}

}  // namespace tools::cli
