// The words, options and help texts of the program. What each command does is in tools/cli/.
#pragma once

namespace tools::cli {

/// Runs the command that the arguments name, and returns its exit code.
int run(int argc, char** argv);

}  // namespace tools::cli
