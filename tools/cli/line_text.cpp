#include "tools/cli/line_text.h"

#include <fmt/chrono.h>

#include <ctime>

namespace tools::cli {

namespace {

std::string clock_text(reactor::Duration wall) {
  const std::time_t seconds = wall.count() / 1000;
  std::tm local{};
  localtime_r(&seconds, &local);
  return fmt::format("{:%H:%M:%S}.{:03}", local, wall.count() % 1000);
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
