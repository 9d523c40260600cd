// Picks the subcommand. What each does lives in tools/commands/.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <exception>

#include "tools/commands/commands.h"

int main(int argc, char** argv) try {
  CLI::App app{"nemuri: keeps only as many hosts of a KVM/libvirt cluster awake as its VMs need",
               "nemuri"};
  app.require_subcommand(1);
  app.footer(
      "You can also write:\n"
      "    nemuri vm list|create|place|start|migrate|stop|destroy (= stop --now)\n"
      "    nemuri host list|add|maintenance|ready|sleep|wake\n\n"
      "Exit codes: 0 success, 1 failure, 2 wrong usage or configuration.");
  int exit_code = 0;
  commands::add_all(app, exit_code);
  try {
    const auto words = commands::without_noun({argv + 1, argv + argc});
    app.parse(std::vector<std::string>{words.rbegin(), words.rend()});
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? 0 : 2;
  }
  return exit_code;
} catch (const std::exception& error) {
  std::fprintf(stderr, "nemuri: %s\n", error.what());
  return 1;
}
