// nemuri tail: the lines of a running controller, as they come.
#include <fmt/chrono.h>
#include <unistd.h>

#include <ctime>

#include "drivers/config/spelling.h"
#include "tools/base/wall_clock.h"
#include "tools/cli/commands.h"
#include "tools/cli/socket_client.h"

namespace tools::cli {

namespace {

// Without this warning, a reader could conclude that nothing happened to his VM.
void warn_of_short_history(const TailOptions& options) {
  const auto history = ask(options.socket, api::GetTailHistory{});
  if (history.ok() && history.value().reaches.count() < options.since_ms)
    fail("tail", "the pool's first line is " + actors::age_text(history.value().reaches) + " old");
}

/// Says that this name is not known. Empty: it is.
std::string not_listed(const std::vector<std::string>& known, const std::string& kind,
                       const std::string& name) {
  if (name.empty() || std::ranges::count(known, name) > 0) return {};
  const std::string meant = drivers::config::nearest(name, known);
  return "no " + kind + " '" + name + "' in the pool" +
         (meant.empty() ? "" : " (did you mean " + actors::as_name(meant) + "?)");
}

// An unknown VM is no error: it may have ended a moment ago, or be about to start.
int check_names(const TailOptions& options) {
  if (options.vm.empty() && options.host.empty()) return 0;
  const auto status = ask(options.socket, api::GetStatus{});
  if (!status.ok()) return fail("tail", status.error().detail);
  std::vector<std::string> hosts, vms;
  for (const api::HostStatus& host : status.value().hosts)
    hosts.push_back(host.name.text);
  const auto add = [&](const auto& vm) { vms.insert(vms.end(), {vm.name, vm.id.text()}); };
  std::ranges::for_each(status.value().vms, add);
  std::ranges::for_each(status.value().shut_off, add);
  if (const auto why = not_listed(hosts, "host", options.host); !why.empty())
    return fail("tail", why);
  const auto why = not_listed(vms, "VM", options.vm);
  return why.empty() ? 0 : fail("tail", why + "; waiting for such a VM until you press Ctrl-C", 0);
}

std::tm local_time(reactor::Duration wall) {
  const std::time_t seconds = wall.count() / 1000;
  std::tm out{};
  localtime_r(&seconds, &out);
  return out;
}

std::string clock_text(reactor::Duration wall) {
  return fmt::format("{:%H:%M:%S}.{:03}", local_time(wall), wall.count() % 1000);
}

// A line has only the time of day.
void print_new_day(reactor::Duration wall) {
  const auto day_of = [](auto time) { return fmt::format("{:%A, %Y-%m-%d}", local_time(time)); };
  static std::string day = day_of(wall_clock());
  if (std::exchange(day, day_of(wall)) != day_of(wall)) fmt::print("-- {} --\n", day);
}

/// Yellow: a problem. Blue: asleep or suspending. Cyan: in progress. Green: complete or awake.
const char* colour_of(const std::string& state) {
  for (const char* bad : {"faulty", "unreachable", "stranded", "lost", "not_leading", "failed"})
    if (state == bad) return "\x1b[33m";
  for (const char* asleep : {"asleep", "suspending"})
    if (state == asleep) return "\x1b[34m";
  for (const char* moving : {"waiting", "moving", "waking"})
    if (state == moving) return "\x1b[36m";
  return state == "complete" || state == "awake" ? "\x1b[32m" : "";
}

}  // namespace

bool print_line(const TailOptions& options, const std::string& text) {
  static const bool colour = isatty(STDOUT_FILENO) != 0;
  api::TailLine line;
  const bool is_change = actors::from_json_text(text, line);
  if (is_change && !is_about(line, options.vm, options.host)) return false;
  if (is_change && !options.json) print_new_day(line.wall);
  std::puts((options.json ? text
             : is_change  ? to_terminal(line, colour)
                          : actors::clean(text))
                .c_str());
  std::fflush(stdout);
  return true;
}

int tail(const TailOptions& options) {
  if (const int code = check_names(options); code != 0) return code;
  if (options.since_ms > 0) warn_of_short_history(options);
  auto client = SocketClient::connect(options.socket);
  const char* advice = options.since_ms > 0 ? "; `nemuri replay --tail` needs no controller" : "";
  if (!client.ok()) return fail("tail", client.error().detail + advice);
  SocketClient socket = std::move(client).value();
  const auto sent =
      socket.send_line(api::request_line(api::Tail{reactor::Duration{options.since_ms}}));
  if (!sent.ok()) return fail("tail", sent.error().detail);
  for (;;) {
    const auto line = socket.read_line();
    if (!line.ok()) return fail("tail", line.error().detail);
    if (!line.value()) return fail("tail", "the controller has ended, or has too many clients");
    if (api::Refusal no; actors::from_json_text(*line.value(), no)) return fail("tail", no.error);
    print_line(options, *line.value());
  }
}

// The line may come from a file, so its texts are cleaned again.
std::string to_terminal(const api::TailLine& line, bool colour) {
  constexpr std::size_t kMaxTextBytes = 100'000;  // commands for the operator must stay whole
  const auto vm = actors::VmId::parse(line.vm.empty() ? line.id : line.vm);
  const std::string who = fmt::format("{} {}", name_of(line.kind),
                                      vm ? shown_name(line.name, *vm) : actors::as_name(line.name));
  const std::string states = line.from == line.to ? line.from : line.from + " -> " + line.to;
  const char* paint = colour ? colour_of(line.to) : "";
  return fmt::format("{}  {:<16} {}{:<24}{}  {}", clock_text(line.wall), actors::clean(who), paint,
                     actors::clean(states), *paint ? "\x1b[0m" : "",
                     actors::clean(line.text, kMaxTextBytes));
}

bool is_about(const api::TailLine& line, const std::string& vm, const std::string& host) {
  const bool is_host = line.kind == actors::ActorKind::host;
  const bool of_vm = vm.empty() || line.vm == vm || line.id == vm ||
                     (!is_host && line.name == vm && !actors::VmId::parse(vm));
  return of_vm && (host.empty() || line.host == host || (is_host && line.id == host));
}

}  // namespace tools::cli
