// Options and error handling that the commands share.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

#include "tools/commands/commands.h"

namespace commands {

/// The default path of the pool's settings.
inline constexpr const char* kConfigFile = "/etc/nemuri/conf.yaml";

/// Prints on stderr why `nemuri COMMAND` failed, and returns the exit code.
int fail(const char* command, const std::string& why, int code = kFailed);

/// What is wrong with the address of a host; empty: nothing.
std::string no_address(const std::string& text);

/// Parses a time option (`500ms`, `10s`, `5m`, `1h`) into milliseconds. The unit is required.
CLI::AsNumberWithUnit time_with_unit();

}  // namespace commands
