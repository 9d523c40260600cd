#include "tools/cli/tail_text.h"

#include <fmt/format.h>
#include <unistd.h>

#include "actors/vm/vm_actor.h"
#include "tools/base/wall_clock.h"

namespace tools::cli {

namespace {

std::string clock_text(reactor::Duration wall) {
  return fmt::format("{}.{:03}", local_text(wall, "%H:%M:%S"), wall.count() % 1000);
}

// A line has only the time of day.
void print_new_day(reactor::Duration wall) {
  const auto day_of = [](auto time) { return local_text(time, "%A, %Y-%m-%d"); };
  static std::string day = day_of(wall_clock());
  if (std::exchange(day, day_of(wall)) != day_of(wall)) fmt::print("-- {} --\n", day);
}

// The state `gone` also stands for a VM that is about to start, which people would not call gone.
std::string states_text(const api::TailLine& line) {
  if (line.from != line.to) return line.from + " -> " + line.to;
  const bool is_off =
      line.kind == actors::ActorKind::vm && line.to == name_of(actors::VmState::gone);
  return is_off ? "not running" : line.to;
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

bool print_line(const TailOptions& options, const TimeRange& range, const std::string& text) {
  static const bool colour = isatty(STDOUT_FILENO) != 0;
  api::TailLine line;
  const bool is_change = actors::from_json_text(text, line);
  if (is_change && (!is_about(line, options.vm, options.host) || !range.has(line.wall)))
    return false;
  if (options.json) {
    std::puts(text.c_str());
  } else if (!is_change) {
    std::puts(actors::clean(text).c_str());
  } else if (options.verbose || !is_routine(line)) {
    print_new_day(line.wall);
    std::puts(to_terminal(line, colour).c_str());
  }
  std::fflush(stdout);
  return true;
}

// The line may come from a file, so its texts are cleaned again.
std::string to_terminal(const api::TailLine& line, bool colour) {
  constexpr std::size_t kMaxTextBytes = 100'000;  // commands for the operator must stay whole
  const auto vm = actors::VmId::parse(line.vm.empty() ? line.id : line.vm);
  const std::string who = fmt::format("{} {}", name_of(line.kind),
                                      vm ? shown_name(line.name, *vm) : actors::as_name(line.name));
  const std::string states = states_text(line);
  const char* paint = colour ? colour_of(line.to) : "";
  return fmt::format("{}  {:<16} {}{:<24}{}  {}", clock_text(line.wall), actors::clean(who), paint,
                     actors::clean(states), *paint ? "\x1b[0m" : "",
                     actors::clean(line.text, kMaxTextBytes));
}

}  // namespace tools::cli
