// The lists of commands in --help, and the messages for wrong usage.
#pragma once

#include <CLI/CLI.hpp>
#include <string>

namespace tools::cli {

/// The help of the program, a group or a command. Lists each command once, in its section.
/// tools/package and the shell's completion read this list.
std::string help_of(const CLI::App& command);

/// Says that `group` has no command `word`, and which one was probably meant. Returns kBadUsage.
int no_such_command(const CLI::App& group, const std::string& word);

/// Says what is wrong with the options of `command`. Returns kBadUsage.
int wrong_options(const CLI::App& command, const CLI::ParseError& error);

}  // namespace tools::cli
