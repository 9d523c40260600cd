// nemuri tail: the lines of a running controller, as they come.
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "drivers/config/spelling.h"
#include "tools/cli/commands.h"
#include "tools/cli/line_text.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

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

/// Says that these lists of the status have no entry with this name or id. Empty: they have one.
std::string not_listed(const Json& status, std::initializer_list<const char*> lists,
                       const std::string& kind, const std::string& name) {
  std::vector<std::string> known;
  for (const char* list : lists)
    for (const Json& entry : status.value(list, Json::array()))
      for (const char* key : {"name", "id"})
        if (entry.contains(key)) known.push_back(entry.value(key, ""));
  if (name.empty() || std::ranges::count(known, name) > 0) return {};
  const std::string meant = drivers::config::nearest(name, known);
  return "no " + kind + " '" + name + "' in the pool" +
         (meant.empty() ? "" : " (did you mean " + actors::as_name(meant) + "?)");
}

// An unknown VM is no error: it may have ended a moment ago, or be about to start.
int check_names(const TailOptions& options) {
  if (options.vm.empty() && options.host.empty()) return 0;
  const auto status = ask(options.socket, {{"op", "status"}});
  if (!status.ok()) return fail("tail", status.error().detail);
  if (const auto why = not_listed(status.value(), {"hosts"}, "host", options.host); !why.empty())
    return fail("tail", why);
  const auto why = not_listed(status.value(), {"vms", "shut_off"}, "VM", options.vm);
  return why.empty() ? 0 : fail("tail", why + "; waiting for such a VM until you press Ctrl-C", 0);
}

}  // namespace

bool print_line(const TailOptions& options, const std::string& text) {
  static const bool colour = isatty(STDOUT_FILENO) != 0;
  const Json line = actors::parse_json(text);
  if (line.is_discarded()) return false;
  if (line.value("type", "") == "change" && !is_about(line, options.vm, options.host)) return false;
  std::puts(options.json ? text.c_str() : to_terminal(line, colour).c_str());
  std::fflush(stdout);
  return true;
}

int tail(const TailOptions& options) {
  if (const int code = check_names(options); code != 0) return code;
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

}  // namespace tools::cli
