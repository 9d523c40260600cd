// nemuri tail: the lines of a running controller, as they come.
#include <unistd.h>

#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "actors/ports/json.h"
#include "tools/commands/commands.h"
#include "tools/commands/line_text.h"
#include "tools/commands/socket_client.h"

namespace commands {

using actors::Json;

namespace {

// Without this warning, a reader could conclude that nothing happened to his VM.
void warn_of_short_history(const TailOptions& options) {
  const auto history = ask(options.socket, {{"op", "history"}});
  const auto reaches = history.ok() ? history.value().value("reaches_ms", INT64_MAX) : INT64_MAX;
  if (reaches < options.since_ms)
    fail("tail", "the controller has only the lines of the last " + age_text(reaches) +
                     "; `nemuri replay --tail` also prints older ones");
}

}  // namespace

void print_line(const TailOptions& options, const std::string& text) {
  static const bool colour = isatty(STDOUT_FILENO) != 0;
  const Json line = actors::parse_json(text);
  if (line.is_discarded()) return;
  if (line.value("type", "") == "change" && !is_about(line, options.vm, options.host)) return;
  std::puts(options.json ? text.c_str() : to_terminal(line, colour).c_str());
  std::fflush(stdout);
}

int tail(const TailOptions& options) {
  if (options.since_ms > 0) warn_of_short_history(options);
  auto client = open_tail(options.socket, options.since_ms);
  if (!client.ok()) return fail("tail", client.error().detail);
  SocketClient socket = std::move(client).value();
  for (;;) {
    const auto line = socket.read_line();
    if (!line.ok()) return fail("tail", line.error().detail);
    if (!line.value()) return fail("tail", "the controller has ended, or has too many clients");
    print_line(options, *line.value());
  }
}

}  // namespace commands
