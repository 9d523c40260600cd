// The list of all settings. Parsing, ranges, the differences at SIGHUP and the test that conf.yaml
// is complete use it.
#pragma once

#include "drivers/config/config.h"
#include "drivers/config/setting.h"

namespace drivers::config {

/// All settings except `hosts`, in the order of conf.yaml.
Table settings_table(Loaded& into);

/// The settings of one entry of `rules`.
Table rule_table(actors::VmRule& rule);

/// The settings of one entry of `hosts`.
Table host_table(actors::HostPlan& plan, HostPower& power);

}  // namespace drivers::config
