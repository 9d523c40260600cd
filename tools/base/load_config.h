// The settings of a command, from its conf.yaml.
#pragma once

#include <optional>
#include <set>
#include <string>

#include "drivers/config/config.h"
#include "reactor/result.h"

namespace tools {

/// Reads the settings at `path`, and prints their faults or warnings on stderr. None: the file has
/// faults or cannot be read. If `state_dir` is given, ignores `path` and returns the default
/// settings with this folder. That is for pools without conf.yaml (`nemuri run --simulate`).
std::optional<drivers::config::Loaded> load_config(const std::string& path,
                                                   const std::string& state_dir = {});

/// For a file with faults: its content when the controller last accepted it. Root then continues
/// as the user of the service. None: there is no such copy.
std::optional<drivers::config::Loaded> load_last_good(const std::string& path);
void keep_as_last_good(const std::string& path, const drivers::config::Loaded& config);
/// True if the file is the same as when the controller last accepted it.
bool was_accepted(const std::string& path);

/// Like load_config(), but root then continues as the user of the service. So a command can use
/// exactly the passwords, keys and programs that the controller can use.
std::optional<drivers::config::Loaded> load_config_as_service(const std::string& path);

/// The files, programs and groups in the settings that this user cannot use.
std::set<std::string> missing_rights(const drivers::DriverSettings& settings);

/// Forbids sleep for each host whose passwords cannot be read. Returns the reasons.
std::vector<std::string> keep_unwakeable_awake(drivers::config::Loaded& config);

}  // namespace tools
