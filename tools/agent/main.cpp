// nemuri-agent: the command `nemuri agent` as a program of its own. It loads fewer libraries.
#include <cstdio>
#include <exception>

#include "tools/agent/command_line/options.h"

int main(int argc, char** argv) try {
  CLI::App app;
  int exit_code = 0;
  tools::agent::add_agent(app, exit_code);
  CLI::App& agent = *app.get_subcommand("agent")->name("nemuri-agent");
  agent.set_version_flag("--version", "nemuri-agent " NEMURI_VERSION, "Print the version");
  try {
    agent.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return agent.exit(error) == 0 ? 0 : 2;
  }
  return exit_code;
} catch (const std::exception& error) {
  std::fprintf(stderr, "nemuri-agent: %s\n", error.what());
  return 1;
}
