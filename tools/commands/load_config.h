// The settings of a command, from its conf.yaml.
#pragma once

#include <optional>
#include <string>

#include "drivers/config/config.h"

namespace commands {

/// None: it has faults, or can't be read; all of that was said on stderr, with line numbers.
/// `state_dir`: of a pool without conf.yaml (`nemuri run --simulate`); empty: as in `path`.
std::optional<drivers::config::Loaded> load_config(const std::string& path,
                                                   const std::string& state_dir = {});

/// The same, but root then continues as the user of the service. So a command can use exactly the
/// passwords, keys and programs that the controller can use.
std::optional<drivers::config::Loaded> load_config_as_service(const std::string& path);

}  // namespace commands
