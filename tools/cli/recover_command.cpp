#include "tools/cli/recover_command.h"

#include <fmt/format.h>
#include <unistd.h>

#include <iostream>
#include <nlohmann/json.hpp>
#include <thread>

#include "actors/base/json.h"
#include "tools/cli/commands.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

using actors::Json;

namespace {

constexpr std::chrono::milliseconds kRecoverPoll{100};

Json recover_request(const RecoverOptions& options) {
  Json wishes{{"give_up", options.give_up}, {"host_is_off", options.host_is_off}};
  if (!options.keep.empty()) wishes["keep"] = options.keep;
  if (!options.on.empty()) wishes["on"] = options.on;
  return {{"op", "recover"}, {"name", options.name}, {"wishes", wishes}};
}

// Sends the request, and polls until the answer has `key`. Prints the steps that are done.
reactor::Result<Json> await_recover(const std::string& socket, Json request, const char* key) {
  for (std::size_t printed = 0;; std::this_thread::sleep_for(kRecoverPoll)) {
    auto answer = ask(command_socket(socket), request);
    if (!answer.ok()) return answer;
    for (const Json lines = answer.value().value("lines", Json::array()); printed < lines.size();)
      fmt::print("{}\n", lines[printed++].get<std::string>());
    std::fflush(stdout);
    if (answer.value().contains(key)) return answer;
    request = {{"op", "recover"}, {"job", answer.value()["job"]}};
  }
}

void print_recovery_of(const Json& vm) {
  fmt::print("{}\n", vm.value("why", ""));
  if (vm["steps"].empty() && !vm.value("refused", false)) return;
  for (const Json& copy : vm["copies"])
    fmt::print("  on {}: {}\n", copy.value("host", ""), copy.value("text", ""));
  for (const Json& step : vm["steps"])
    fmt::print("  nemuri will {}\n", step.get<std::string>());
}

void print_recovery_plan(const Json& plan) {
  if (plan.contains("host")) fmt::print("{}\n", plan["host"].value("why", ""));
  for (const Json& vm : plan["vms"])
    print_recovery_of(vm);
  std::fflush(stdout);
}

bool operator_agrees() {
  if (isatty(STDIN_FILENO) == 0) return false;
  std::fputs("Do this? [y/N] ", stderr);
  std::string word;
  std::getline(std::cin, word);
  return word == "y" || word == "yes";
}

}  // namespace

int run_recover(const RecoverOptions& options) {
  const auto looked = await_recover(options.socket, recover_request(options), "plan");
  if (!looked.ok()) return fail("recover", looked.error().detail);
  const Json& plan = looked.value()["plan"];
  options.json ? fmt::print("{}\n", actors::print_json(plan)) : print_recovery_plan(plan);
  const int code = plan.value("refused", false) ? kFailed : 0;
  if (!plan.value("acts", false) || options.dry_run || options.json) return code;
  if (!options.yes && !operator_agrees())
    return fail("recover", "nothing was changed; to do this, answer y or add --yes");
  const Json confirm{{"op", "recover"}, {"job", looked.value()["job"]}, {"confirm", true}};
  const auto done = await_recover(options.socket, confirm, "failed");
  if (!done.ok()) return fail("recover", done.error().detail);
  return done.value().value("failed", true) ? kFailed : code;
}

}  // namespace tools::cli
