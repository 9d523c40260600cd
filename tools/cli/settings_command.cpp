// nemuri settings: explains the settings of conf.yaml.
#include <cstdio>

#include "drivers/config/hosts.h"
#include "drivers/config/table.h"
#include "drivers/config/wake_methods.h"
#include "tools/cli/commands.h"
#include "tools/cli/json_output.h"

namespace tools::cli {

namespace {

void add_table(SettingList& list, const std::string& prefix, const drivers::config::Table& table) {
  for (const drivers::config::Setting& setting : table)
    if (!setting.help.empty())
      list.settings.push_back({prefix + setting.key, show(setting), allowed(setting),
                               setting.takes == drivers::config::Takes::restart,
                               std::string{setting.help}});
}

SettingList all_settings() {
  using namespace drivers::config;
  Loaded defaults;
  actors::HostConfig host;
  drivers::HostPower power;
  actors::VmRule rule;
  drivers::MeterSettings meter;
  SettingList list;
  add_table(list, "", settings_table(defaults));
  add_table(list, "hosts[].", host_table(host, power));
  for (drivers::WakeMethodSettings method : wake_methods())
    add_table(list, "hosts[].wake[]." + std::string{drivers::kind_of(method)} + ".",
              wake_method_table(method));
  add_table(list, "rules[].", rule_table(rule));
  add_table(list, "meters[].", meter_table(meter));
  return list;
}

}  // namespace

int print_settings(bool json) {
  if (json) return print_answer(all_settings());
  return std::fputs(drivers::config::reference().c_str(), stdout) < 0 ? kFailed : 0;
}

}  // namespace tools::cli
