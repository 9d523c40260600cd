// Starts the command that the user typed. tools/cli/command_line/ reads the arguments.
#include <cstdio>
#include <exception>

#include "tools/cli/command_line/command_line.h"

int main(int argc, char** argv) try {
  return tools::cli::run(argc, argv);
} catch (const std::exception& error) {
  std::fprintf(stderr, "nemuri: %s\n", error.what());
  return 1;
}
