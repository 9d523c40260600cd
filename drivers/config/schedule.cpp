#include "drivers/config/schedule.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <regex>

#include "drivers/config/text_rules.h"

namespace drivers::config {

namespace {

using actors::WeeklyTime;
using reactor::Duration;

constexpr std::size_t kMaxEntries = 100, kMaxDuringBytes = 100;

// Accepts each beginning of a name that has at least two letters: "mo", "tues", "friday".
std::optional<int> day_from_monday(const std::string& word) {
  constexpr auto kDays = std::to_array<std::string_view>(
      {"monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"});
  const auto* day =
      std::ranges::find_if(kDays, [&](std::string_view name) { return name.starts_with(word); });
  if (word.size() < 2 || day == kDays.end()) return std::nullopt;
  return static_cast<int>(day - kDays.begin());
}

// Reads days such as "mon-wed,sat". A range may pass the weekend: "fri-mon".
std::optional<std::int64_t> days_of(std::string text) {
  static const std::regex kRange{R"(^([a-z]+)(?: *(?:-|\.\.) *([a-z]+))?[ ,]*)"};
  if (text.empty()) return WeeklyTime::kEveryDay;
  std::int64_t days = 0;
  for (std::smatch range; std::regex_search(text, range, kRange); text = range.suffix().str()) {
    const auto first = day_from_monday(range[1]);
    const auto last = range[2].matched ? day_from_monday(range[2]) : first;
    if (!first || !last) return std::nullopt;
    for (int day = *first; day != *last; day = (day + 1) % 7)
      days |= 1 << day;
    days |= 1 << *last;
  }
  return text.empty() ? std::optional{days} : std::nullopt;
}

std::optional<Duration> time_of_day(const std::string& hours, const std::string& minutes) {
  const Duration time =
      std::chrono::hours{std::stoi(hours)} + std::chrono::minutes{std::stoi(minutes)};
  return time <= WeeklyTime::kDay ? std::optional{time} : std::nullopt;
}

// Reads days, hours, or both: "Mon-Fri 07:00-19:00". An empty text is the whole week.
std::optional<WeeklyTime> weekly_time_of(std::string text) {
  static const std::regex kParts{
      R"( *([a-z][a-z ,.-]*?)? *(?:(\d\d?):([0-5]\d) *(?:-|\.\.) *(\d\d?):([0-5]\d))? *)"};
  std::ranges::transform(text, text.begin(), [](unsigned char c) { return std::tolower(c); });
  std::smatch parts;
  if (text.size() > kMaxDuringBytes || !std::regex_match(text, parts, kParts)) return std::nullopt;
  const auto days = days_of(parts[1]);
  if (!days) return std::nullopt;
  if (!parts[2].matched) return WeeklyTime{.days = *days};
  const auto from = time_of_day(parts[2], parts[3]), until = time_of_day(parts[4], parts[5]);
  if (!from || !until || from == until || *from == WeeklyTime::kDay) return std::nullopt;
  const Duration lasts = *until > *from ? *until - *from : *until + WeeklyTime::kDay - *from;
  return WeeklyTime{.days = *days, .from = *from, .lasts = lasts};
}

TextFault bad_weekly_time(const std::string& text) {
  if (weekly_time_of(text)) return {};
  return "'" + text.substr(0, kMaxDuringBytes) +
         "' is no time of the week; write days, hours or both, such as \"Mon-Fri 07:00-19:00\", "
         "\"Sat,Sun\" or \"22:00-06:00\"";
}

}  // namespace

Table schedule_table(actors::ScheduleEntry& entry) {
  return {{"during", Text{&entry.during, bad_weekly_time},
           "Days, hours or both, in the controller's time zone: `\"Mon-Fri 07:00-19:00\"`, "
           "`\"Sat,Sun\"`, `\"22:00-06:00\"`. Hours that pass midnight belong to the day on which "
           "they begin. Without this key, the entry always counts."},
          {"min_hosts", Number{&entry.min_hosts, Measure::count, 1, 10'000, true},
           "At least this many hosts are awake. Hosts in maintenance do not count."},
          {"no_moves", Names{&entry.no_moves},
           "Names, UUIDs or labels of VMs that do not move, with `*` and `?`. They stay even if "
           "their host is overloaded."}};
}

void read_schedule(Reader& reader, const YAML::Node& node, const std::string& key,
                   actors::Settings& into) {
  if (!node.IsSequence() && !node.IsNull())
    return reader.fault(reader.places().at(key), key,
                        "is not a list; expected a line such as `- min_hosts: 2` for each entry");
  if (node.size() > kMaxEntries)
    return reader.fault(reader.places().at(key), key, "has more than 100 entries");
  for (const YAML::Node& item : node) {
    const std::string label = key + "[" + std::to_string(into.schedule.size() + 1) + "].";
    actors::ScheduleEntry& entry = into.schedule.emplace_back();
    if (!item.IsMap()) {
      reader.fault(item.Mark(), key,
                   "has an entry that is not a map; expected `min_hosts: 2`, ...");
      continue;
    }
    const Table table = schedule_table(entry);
    reader.map(item, {table, label, "", {}});
    entry.time = weekly_time_of(entry.during).value_or(WeeklyTime{});
    if (!item["min_hosts"] && entry.no_moves.empty() && !reader.any_fault())
      reader.fault(item.Mark(), label + "during", "demands nothing; add min_hosts or no_moves");
  }
}

}  // namespace drivers::config
