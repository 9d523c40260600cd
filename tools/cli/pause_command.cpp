// nemuri pool pause and nemuri pool resume.
#include <fmt/format.h>

#include <chrono>
#include <cstdio>
#include <nlohmann/json.hpp>
#include <thread>
#include <utility>

#include "actors/base/json.h"
#include "tools/cli/commands.h"
#include "tools/cli/line_text.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

using actors::Json;

namespace {

// Only a controller that leads can save a pause. Scripts must not fail because it has just started.
reactor::Result<Json> ask_for_pause(const PauseOptions& options, bool on) {
  constexpr int kSecondsToWait = 30;
  const std::string socket = command_socket(options.socket);
  for (int second = 0; second < kSecondsToWait; ++second) {
    const auto status = ask(socket, {{"op", "status"}, {"hosts", Json::array()}});
    if (!status.ok() || status.value().value("state", "") != "not_leading") break;
    if (second == 2)
      fmt::print(stderr, "waiting up to {} s for the controller: {}\n", kSecondsToWait,
                 status.value().value("why", ""));
    std::this_thread::sleep_for(std::chrono::seconds{1});
  }
  Json request{{"op", "pause"}, {"on", on}};
  if (options.for_ms > 0) request["time_ms"] = options.for_ms;
  return ask(socket, request);
}

void say_paused(const Json& answer) {
  const std::string length = answer.contains("ends_in_ms") ? "for " + age_text(answer["ends_in_ms"])
                                                           : "until you type `nemuri pool resume`";
  if (answer.value("longer", false))
    return fmt::print("the pool is already paused {}; this command does not shorten that\n",
                      length);
  fmt::print("the pool is paused {}: nemuri starts no migration and puts no host to sleep\n",
             length);
}

/// Lists the migrations that are not over, one a line. A controller that does not lead cannot know
/// them.
std::string open_migrations(const Json& status) {
  if (status.value("state", "") == "not_leading")
    return "  the controller, which cannot see the pool: " + status.value("why", "") + "\n";
  std::string out;
  for (const Json& one : status.value("migrations", Json::array()))
    out += fmt::format("  the migration of {} from {} to {} ({}: {})\n",
                       actors::as_name(one.value("vm", "")), one.value("source", ""),
                       one.value("target", ""), one.value("phase", ""), one.value("last", ""));
  for (const Json& vm : status.value("restores", Json::array()))
    out += fmt::format("  the restore of the snapshots of {}\n", shown_name(vm));
  return out;
}

int wait_for_migrations(const std::string& socket) {
  for (std::string said;; std::this_thread::sleep_for(std::chrono::seconds{1})) {
    const auto status = ask(command_socket(socket), {{"op", "status"}});
    if (!status.ok()) return fail("pool pause", status.error().detail);
    if (status.value().value("state", "") == "leading")
      return fail("pool pause", "the pause has ended, so VMs may migrate again");
    const std::string left = open_migrations(status.value());
    if (left.empty()) return std::puts("no migration runs") < 0 ? kFailed : 0;
    if (std::exchange(said, left) != left) fmt::print("waits for:\n{}", left);
    std::fflush(stdout);
  }
}

}  // namespace

int pause_pool(const PauseOptions& options) {
  const auto answer = ask_for_pause(options, true);
  if (!answer.ok()) return fail("pool pause", answer.error().detail);
  say_paused(answer.value());
  return options.wait ? wait_for_migrations(options.socket) : 0;
}

int resume_pool(const PauseOptions& options) {
  const auto answer = ask_for_pause(options, false);
  if (!answer.ok()) return fail("pool resume", answer.error().detail);
  std::puts(answer.value().value("was_on", true) ? "the pause has ended"
                                                 : "the pool was not paused");
  return 0;
}

}  // namespace tools::cli
