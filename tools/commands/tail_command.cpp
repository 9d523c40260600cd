// nemuri tail: the lines of a running controller, as they come.
#include <unistd.h>

#include <cstdio>
#include <memory>

#include "actors/ports/json.h"
#include "tools/commands/line_text.h"
#include "tools/commands/options.h"
#include "tools/commands/socket_client.h"

namespace commands {

using actors::Json;

namespace {

struct TailOptions {
  std::string socket, vm, host;
  bool json = false;
  std::int64_t since_ms = 0;
};

void print(const TailOptions& options, const std::string& text, bool colour) {
  const Json line = actors::parse_json(text);
  if (line.is_discarded()) return;
  if (line.value("type", "") == "change" && !is_about(line, options.vm, options.host)) return;
  std::puts(options.json ? text.c_str() : to_terminal(line, colour).c_str());
  std::fflush(stdout);
}

int tail(const TailOptions& options) {
  auto client = open_tail(options.socket, options.since_ms);
  if (!client.ok()) return fail("tail", client.error().detail);
  SocketClient socket = std::move(client).value();
  const bool colour = isatty(STDOUT_FILENO) != 0;
  for (;;) {
    const auto line = socket.read_line();
    if (!line.ok()) return fail("tail", line.error().detail);
    if (!line.value()) return fail("tail", "the controller has ended");
    print(options, *line.value(), colour);
  }
}

}  // namespace

void add_tail(CLI::App& app, int& exit_code) {
  auto options = std::make_shared<TailOptions>();
  CLI::App* command =
      app.add_subcommand("tail", "Shows each change when it happens, and the reason");
  command->footer("Example: nemuri tail --vm web1 --since 10m");
  command->add_option("--socket", options->socket, "Socket of `nemuri run`");
  command->add_option("--vm", options->vm, "Show only this VM (name or UUID)");
  command->add_option("--host", options->host, "Show only this host");
  command->add_flag("--json", options->json, "Print lines of JSON");
  command
      ->add_option("--since", options->since_ms, "Begin with the lines of the last 30s, 10m or 1h")
      ->option_text("TIME")
      ->transform(time_with_unit());
  command->callback([options, &exit_code] { exit_code = tail(*options); });
}

}  // namespace commands
