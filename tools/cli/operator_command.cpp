// What operators tell a running controller to do: maintenance, sleep.
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <thread>

#include "actors/base/json.h"
#include "tools/cli/commands.h"
#include "tools/cli/line_text.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

using actors::Json;
using reactor::Errc;
using reactor::Error;

namespace {

constexpr std::chrono::seconds kBetweenLooks{1};

/// What a command still waits for.
using Left = reactor::Result<std::vector<std::string>>;
using LeftIn = Left (*)(const Json& status, const std::vector<std::string>& hosts);

/// Why the host waits, if the reason has this code. Otherwise empty.
std::string reason_if(const Json& host, const char* code) {
  const Json waits = host.value("waits", Json{});
  return waits.contains("code") && waits["code"] == code ? waits.value("why", "") : "";
}

/// Lists the VMs that are still on these hosts, each with what it waits for. Also lists the hosts
/// that may not be empty: they are neither awake nor asleep, may have a part of a VM, or their
/// libvirt does not answer. In the last case, the status may list their VMs under another host that
/// has a copy. Errors: refused (a maintenance has ended).
Left left_on(const Json& status, const std::vector<std::string>& hosts) {
  std::vector<std::string> out;
  for (const Json& vm : status["vms"]) {
    if (std::ranges::count(hosts, vm.value("host", "")) == 0) continue;
    std::string why = vm.value("state", "");
    if (vm.contains("waits")) why += ": " + vm["waits"].value("why", "");
    if (why == "running") why += "; if it stays, see nemuri explain " + vm.value("host", "");
    out.push_back(fmt::format("{} on {} ({})", shown_name(vm), vm.value("host", ""), why));
  }
  for (const Json& host : status["hosts"]) {
    const std::string name = host.value("name", ""), state = host.value("state", "");
    if (std::ranges::count(hosts, name) == 0) continue;
    if (!host.value("maintenance", true))
      return Error{Errc::refused, "the maintenance of " + name + " has ended"};
    const bool rests = state == "awake" || state == "asleep" || state == "switched_off";
    const bool used = host.value("needed_by", 0) > 0 && host.value("vms", 0) == 0;
    if (const std::string duty = host.value("cloud", Json::object()).value("duty", "");
        !duty.empty())
      out.push_back(fmt::format("the cloud needs {}: {}", name, duty));
    if (!rests)
      out.push_back(fmt::format("{} is {}", name, state));
    else if (used)
      out.push_back(name + " may still have a part of a VM; see nemuri status");
    else if (state == "awake" && host.value("libvirt", "") != "connected")
      out.push_back("libvirt on " + name + " does not answer");
  }
  return out;
}

/// The hosts that do not sleep yet. Errors: refused (a VM or a person needs one again).
Left awake_of(const Json& status, const std::vector<std::string>& hosts) {
  std::vector<std::string> out;
  for (const Json& host : status["hosts"]) {
    const std::string name = host.value("name", ""), state = host.value("state", "");
    if (std::ranges::count(hosts, name) == 0 || state == "asleep") continue;
    if (state == "faulty")
      return Error{Errc::refused, fmt::format("{0} is faulty; see nemuri explain {0}", name)};
    if (host.value("needed_by", 0) > 0)
      return Error{Errc::refused, name + " is needed again, so it does not sleep"};
    if (const std::string why = reason_if(host, "manual_use"); !why.empty())
      return Error{Errc::refused, fmt::format("{} {}", name, why)};
    out.push_back(fmt::format("{} is {}", name, state));
  }
  return out;
}

/// Finds the VMs that stop running while they migrate away from some hosts.
class Departures {
 public:
  void note(const Json& status, const std::vector<std::string>& hosts) {
    std::map<std::string, std::string> now;
    for (const Json& vm : status["vms"]) {
      const std::string id = vm.value("id", ""), state = vm.value("state", "");
      const bool leaves = (state == "moving" || state == "stranded") &&
                          std::ranges::count(hosts, vm.value("host", "")) > 0;
      if (leaves) now[id] = shown_name(vm);
      leaving_.erase(id);
    }
    for (const auto& [id, name] : std::exchange(leaving_, std::move(now)))
      ended_.push_back(name);
  }
  /// The next status must include these VMs, even if they have arrived on another host.
  std::vector<std::string> leaving() const {
    std::vector<std::string> ids;
    ids.reserve(leaving_.size());
    for (const auto& [id, name] : leaving_)
      ids.push_back(id);
    return ids;
  }
  const std::vector<std::string>& ended() const { return ended_; }

 private:
  std::map<std::string, std::string> leaving_;  ///< names by UUID
  std::vector<std::string> ended_;
};

/// Asks for the status of the command's hosts and their VMs, and of the VMs with these UUIDs.
reactor::Result<Json> ask_status(const HostOptions& options, const std::vector<std::string>& vms) {
  return ask(command_socket(options.socket),
             {{"op", "status"}, {"hosts", options.hosts}, {"vms", vms}});
}

// Polls the status until nothing is left to wait for. Prints the list whenever it changes.
int wait_until_done(const char* command, const HostOptions& options, LeftIn left_in,
                    Departures& departures) {
  std::string said;
  while (true) {
    const auto status = ask_status(options, departures.leaving());
    if (!status.ok()) return fail(command, status.error().detail);
    departures.note(status.value(), options.hosts);
    const Left left = left_in(status.value(), options.hosts);
    if (!left.ok()) return fail(command, left.error().detail);
    if (left.value().empty()) return 0;
    if (status.value().value("dry_run", false))
      return fail(command, "this waits until the dry run ends: nemuri pool dry-run off");
    std::string text = fmt::format("{}", fmt::join(left.value(), "\n  "));
    if (const std::string why = status.value().value("why", ""); !why.empty())
      text += fmt::format("\n  the pool is {}: {}", status.value().value("state", ""), why);
    if (std::exchange(said, text) != text) fmt::print("waits for:\n  {}\n", text);
    std::fflush(stdout);
    std::this_thread::sleep_for(kBetweenLooks);
  }
}

void say_if_empty(const Json& host) {
  const std::string name = host.value("name", "");
  const Json power = host.value("power", Json::object());
  if (host["state"] == "asleep" && power.value("alarm_works", false))
    fmt::print(
        "{} is off, but its clock will switch it on (power.max_sleep); unplug it before you open "
        "it\n",
        name);
  if (reason_if(host, "may_be_on").empty()) return fmt::print("no VM runs on {} any more\n", name);
  fmt::print("{} has not answered, so nemuri cannot see whether VMs run there\n", name);
}

}  // namespace

std::optional<std::chrono::seconds> time_until(const std::string& clock) {
  const std::time_t now = std::time(nullptr);
  std::tm then{};
  localtime_r(&now, &then);
  then.tm_sec = 0;
  const char* end = strptime(clock.c_str(), "%H:%M", &then);
  if (end == nullptr || *end != '\0') return std::nullopt;
  then.tm_isdst = -1;  // daylight saving time may begin or end before then
  if (std::tm today = then; std::mktime(&today) <= now) ++then.tm_mday;
  return std::chrono::seconds{std::mktime(&then) - now};
}

int maintain(const HostOptions& options) {
  Json request{{"op", "maintenance"}, {"hosts", options.hosts}, {"on", !options.end}};
  if (options.for_ms > 0) request["time_ms"] = options.for_ms;
  const auto answer = ask(command_socket(options.socket), request);
  if (!answer.ok()) return fail("maintenance", answer.error().detail);
  for (const Json& host : answer.value().value("longer", Json::array()))
    fmt::print("{} is in maintenance already, and this command does not shorten it\n",
               host.get<std::string>());
  if (options.end || options.no_wait) return 0;
  Departures departures;
  if (const int code = wait_until_done("maintenance", options, left_on, departures); code != 0)
    return code;
  const auto status = ask_status(options, {});
  if (!status.ok()) return fail("maintenance", status.error().detail);
  for (const Json& host : status.value()["hosts"])
    if (std::ranges::count(options.hosts, host.value("name", "")) > 0) say_if_empty(host);
  fmt::print("When you are done: nemuri maintenance --end {}\n", fmt::join(options.hosts, " "));
  if (departures.ended().empty()) return 0;
  return fail("maintenance",
              fmt::format("{} stopped running during the migration; see nemuri status",
                          fmt::join(departures.ended(), ", ")));
}

int let_sleep(const HostOptions& options) {
  const auto answer =
      ask(command_socket(options.socket), {{"op", "sleep"}, {"hosts", options.hosts}});
  if (!answer.ok()) return fail("sleep", answer.error().detail);
  Departures departures;
  return options.no_wait ? 0 : wait_until_done("sleep", options, awake_of, departures);
}

}  // namespace tools::cli
