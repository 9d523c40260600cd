// The words, options and help texts of the program. What each command does is in tools/commands/.
#pragma once

namespace command_line {

/// Runs the command that the arguments name, and returns its exit code.
int run(int argc, char** argv);

}  // namespace command_line
