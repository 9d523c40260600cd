// The tables of settings. They are used to parse conf.yaml, to check ranges, to list the changes at
// SIGHUP, and to write docs/settings.md.
#pragma once

#include "drivers/config/config.h"
#include "drivers/config/setting.h"

namespace drivers::config {

/// All settings except the lists `hosts`, `rules`, `schedule` and `meters`.
Table settings_table(Loaded& into);

/// The settings of one entry of `rules`.
Table rule_table(actors::VmRule& rule);

/// The settings of one entry of `hosts`.
Table host_table(actors::HostConfig& plan, HostPower& power);

}  // namespace drivers::config
