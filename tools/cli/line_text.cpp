#include "tools/cli/line_text.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <ctime>
#include <nlohmann/json.hpp>

#include "actors/base/ids.h"
#include "actors/base/json.h"
#include "actors/base/text.h"

namespace tools::cli {

using actors::Json;

namespace {

// A text may end with long commands for the operator. They must stay whole.
constexpr std::size_t kMax = 100'000;

std::string text(const Json& line, const char* key) {
  const auto found = line.find(key);
  if (found == line.end() || !found->is_string()) return {};
  return actors::clean(found->get_ref<const std::string&>(), kMax);
}

std::string clock_text(const Json& line) {
  const auto found = line.find("wall_ms");
  if (found == line.end() || !found->is_number_integer()) return "            ";
  const auto ms = found->get<std::int64_t>();
  const std::time_t seconds = ms / 1000;
  std::tm local{};
  localtime_r(&seconds, &local);
  return fmt::format("{:%H:%M:%S}.{:03}", local, ms % 1000);
}

/// The colour for the new state of a line. Yellow: a problem. Blue: asleep or suspending. Cyan: in
/// progress. Green: complete or awake.
const char* colour_of(const Json& line) {
  const std::string to = text(line, "to");
  for (const char* bad : {"faulty", "unreachable", "stranded", "lost", "not_leading", "failed"})
    if (to == bad) return "\x1b[33m";
  for (const char* asleep : {"asleep", "suspending"})
    if (to == asleep) return "\x1b[34m";
  for (const char* moving : {"waiting", "moving", "waking"})
    if (to == moving) return "\x1b[36m";
  return to == "complete" || to == "awake" ? "\x1b[32m" : "";
}

}  // namespace

std::string shown_name(const Json& entry) {
  const std::string name = text(entry, "name");
  if (actors::VmId::parse(name))
    for (const char* key : {"vm", "id"})
      if (const auto own = actors::VmId::parse(text(entry, key))) return own->text();
  return actors::as_name(name);
}

std::string to_terminal(const Json& line, bool colour) {
  if (text(line, "type") != "change") return actors::clean(actors::print_json(line), kMax);
  const std::string from = text(line, "from"), to = text(line, "to");
  const std::string states = from == to ? from : from + " -> " + to;
  const std::string who = text(line, "actor") + " " + shown_name(line);
  const char* paint = colour ? colour_of(line) : "";
  const char* plain = *paint ? "\x1b[0m" : "";
  return fmt::format("{}  {:<16} {}{:<24}{}  {}", clock_text(line), who, paint, states, plain,
                     text(line, "text"));
}

bool is_about(const Json& line, const std::string& vm, const std::string& host) {
  const std::string actor = text(line, "actor");
  const bool of_vm = vm.empty() || text(line, "vm") == vm || text(line, "id") == vm ||
                     (actor != "host" && text(line, "name") == vm && !actors::VmId::parse(vm));
  const bool of_host =
      host.empty() || text(line, "host") == host || (actor == "host" && text(line, "id") == host);
  return of_vm && of_host;
}

std::string age_text(std::int64_t ms) {
  if (ms < 60'000) return fmt::format("{}.{}s", ms / 1000, ms % 1000 / 100);
  if (ms < 3'600'000) return fmt::format("{}m {}s", ms / 60'000, ms / 1000 % 60);
  return fmt::format("{}h {}m", ms / 3'600'000, ms / 60'000 % 60);
}

}  // namespace tools::cli
