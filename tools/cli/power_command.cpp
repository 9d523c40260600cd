// nemuri power test: puts hosts that no VM needs to sleep, and checks that they wake again.
#include <cstdio>
#include <memory>
#include <nlohmann/json.hpp>
#include <set>

#include "actors/base/json.h"
#include "tools/cli/commands.h"
#include "tools/cli/line_text.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

using actors::Json;

namespace {

/// Asks the controller for wake tests. Returns the hosts that it will test.
/// Errors: unreachable, refused.
reactor::Result<std::set<std::string>> ask_for_wake_tests(const TestOptions& options) {
  const auto answer =
      ask(command_socket(options.socket),
          {{"op", "wake_test"}, {"hosts", options.hosts}, {"all_empty", options.all_empty}});
  if (!answer.ok()) return answer.error();
  return answer.value()["hosts"].get<std::set<std::string>>();
}

/// The result of a wake test in a tail line. True: passed. False: failed or was not possible.
/// None: the line has no result.
std::optional<bool> outcome(const Json& line) {
  const std::string code = line["reason"].value("code", ""), to = line.value("to", "");
  const Json values = line["reason"].value("values", Json::array());
  const bool clock_follows = values.size() > 1 && values[1] == 1;
  if (code == "wake_test_passed" && !clock_follows) return true;
  if (code == "alarm_works" || code == "alarm_fails") return true;
  if (code == "wake_test_impossible" || code == "wake_test_failed" || to == "faulty" ||
      to == "unreachable")
    return false;
  const bool gave_up = line.value("from", "") == "suspending" && to == "awake";
  return gave_up ? std::optional{false} : std::nullopt;
}

/// Prints the tail of the `waiting` hosts until each has a result. True: all slept and woke.
bool follow(SocketClient& tail, std::set<std::string> waiting) {
  bool all_woke = true;
  while (!waiting.empty()) {
    const auto text = tail.read_line();
    if (!text.ok() || !text.value()) return false;
    const Json line = actors::parse_json(*text.value());
    const bool about_one = line.is_object() && line.value("actor", "") == "host" &&
                           waiting.contains(line.value("name", ""));
    if (!about_one) continue;
    std::puts(to_terminal(line, false).c_str());
    std::fflush(stdout);
    const auto woke = outcome(line);
    if (!woke) continue;
    all_woke = all_woke && *woke;
    waiting.erase(line.value("name", ""));
  }
  return all_woke;
}

}  // namespace

// Opens the tail before it asks for the tests, so that no line is missed.
int test_power(const TestOptions& options) {
  if (options.hosts.empty() == !options.all_empty) {
    fail("power test", "give either the names of hosts, or --all-empty");
    return kBadUsage;
  }
  auto client = open_tail(command_socket(options.socket));
  if (!client.ok()) return fail("power test", client.error().detail);
  SocketClient tail = std::move(client).value();
  const auto asked = ask_for_wake_tests(options);
  if (!asked.ok()) return fail("power test", asked.error().detail);
  if (asked.value().empty())
    return fail("power test", "no host can be tested now: none is empty and allowed to sleep");
  return follow(tail, asked.value())
             ? 0
             : fail("power test", "not every host slept and woke; see above");
}

}  // namespace tools::cli
