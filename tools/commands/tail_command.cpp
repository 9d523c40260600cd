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

void print(const TailOptions& options, const std::string& text, bool colour) {
  const Json line = actors::parse_json(text);
  if (line.is_discarded()) return;
  if (line.value("type", "") == "change" && !is_about(line, options.vm, options.host)) return;
  std::puts(options.json ? text.c_str() : to_terminal(line, colour).c_str());
  std::fflush(stdout);
}

}  // namespace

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

}  // namespace commands
