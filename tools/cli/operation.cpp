#include "tools/cli/operation.h"

#include <fmt/ranges.h>
#include <unistd.h>

#include <fstream>
#include <iostream>
#include <thread>

#include "drivers/xml/domain_xml.h"
#include "drivers/xml/screens_xml.h"
#include "tools/cli/tail_text.h"

namespace tools::cli {

using namespace std::chrono_literals;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

namespace {

Result<api::Progress> send_with_retries(SocketClient& client, const Sender& send) {
  constexpr int kSeconds = 30;
  for (int second = 0;; ++second) {
    auto answer = send(client);
    if (answer.ok() || answer.error().code != Errc::busy || second == kSeconds) return answer;
    if (second == 2)
      fmt::print(stderr, "waiting up to {} s for the controller: {}\n", kSeconds,
                 answer.error().detail);
    std::this_thread::sleep_for(1s);
  }
}

void print_progress(const api::Progress& progress, std::vector<std::string>& waited_for) {
  for (const api::TailLine& line : progress.changes)
    if (!is_routine(line)) std::puts(to_terminal(line, false).c_str());
  for (const std::string& line : progress.messages)
    std::puts(line.c_str());
  if (std::exchange(waited_for, progress.waits_for) != progress.waits_for && !waited_for.empty())
    fmt::print("waits for:\n  {}\n", fmt::join(waited_for, "\n  "));
  std::fflush(stdout);
}

bool is_utf8(std::string_view text) {
  while (!text.empty() && actors::utf8_length(text) > 0)
    text.remove_prefix(actors::utf8_length(text));
  return text.empty();
}

/// Adds the file's XML to the request, with a new UUID if it has none.
Result<api::Place> with_definition(const DefinitionOptions& options) {
  const auto bad = [&](const std::string& why) {
    return Error{Errc::malformed, options.file + " " + why};
  };
  const auto xml = reactor::read_file(options.file);
  if (!xml.ok()) return bad(xml.error().detail);
  if (!is_utf8(xml.value())) return bad("is not valid UTF-8; convert it with iconv");
  if (const auto why = drivers::xml::why_no_domain(xml.value()))
    return bad("is no definition of a VM in libvirt's XML: " + *why);
  std::string uuid;
  std::ifstream{"/proc/sys/kernel/random/uuid"} >> uuid;
  api::Place out = options.request;
  out.xml = drivers::xml::with_own_screens(drivers::xml::with_uuid(xml.value(), uuid));
  return out;
}

void print_plan(const actors::RepairPlan& plan) {
  if (plan.host) std::puts(plan.host->c_str());
  for (const actors::VmRepair& vm : plan.vms) {
    std::puts(vm.why.c_str());
    if (vm.steps.empty() && !vm.refused) continue;
    for (const actors::FoundCopy& copy : vm.copies)
      fmt::print("  on {}: {}\n", copy.host.text, copy.text);
    for (const actors::RepairStep& step : vm.steps)
      fmt::print("  nemuri will {}\n", step.text);
  }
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

// A list of waits is printed whenever it changes, so it is asked for less often.
Result<api::Progress> follow(const std::string& tail_socket, const Sender& send) {
  auto connected = SocketClient::connect(command_socket(tail_socket));
  if (!connected.ok()) return connected.error();
  SocketClient client = std::move(connected).value();
  std::vector<std::string> waited_for;
  auto answer = send_with_retries(client, send);
  while (answer.ok()) {
    const api::Progress& progress = answer.value();
    print_progress(progress, waited_for);
    if (progress.error) return Error{Errc::refused, *progress.error};
    if (!progress.operation) break;
    std::this_thread::sleep_for(waited_for.empty() ? 100ms : 1'000ms);
    answer = client.ask(api::GetProgress{*progress.operation});
    if (!answer.ok() && answer.error().code == Errc::unreachable)
      return Error{Errc::unreachable,
                   "the controller has ended, or has too many clients; the work may go on, so see "
                   "nemuri status"};
  }
  return answer;
}

int place(const DefinitionOptions& options) {
  const auto request = with_definition(options);
  if (!request.ok()) return fail("place", request.error().detail, kBadUsage);
  if (!options.json) return run_command("place", options.socket, request.value());
  const auto answer = ask(command_socket(options.socket), request.value());
  return answer.ok() ? print_answer(answer.value()) : fail("place", answer.error().detail);
}

int create(const DefinitionOptions& options) {
  const auto request = with_definition(options);
  if (!request.ok()) return fail("create", request.error().detail, kBadUsage);
  return run_command("create", options.socket, api::Create{request.value()});
}

int run_recover(const RecoverOptions& options) {
  const auto looked =
      follow(options.socket, [&](SocketClient& client) { return client.ask(options.request); });
  if (!looked.ok()) return fail("recover", looked.error().detail);
  const actors::RepairPlan& plan = looked.value().plan.value();
  const int code = plan.refused ? kFailed : 0;
  if (options.json) return std::max(code, print_answer(plan));
  print_plan(plan);
  if (!plan.acts || options.dry_run) return code;
  if (!options.yes && !operator_agrees())
    return fail("recover", "nothing was changed; to do this, answer y or add --yes");
  return std::max(code, run_command("recover", options.socket, api::Repair{{.wait = true}, plan}));
}

}  // namespace tools::cli
