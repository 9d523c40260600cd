#include "tools/base/moment.h"

#include <array>
#include <ctime>
#include <map>

#include "actors/base/text.h"

namespace tools {

using reactor::Duration;

namespace {

std::tm local_parts(Duration wall) {
  const std::time_t seconds = wall.count() / 1'000;
  std::tm out{};
  localtime_r(&seconds, &out);
  return out;
}

Duration from_local_parts(std::tm parts) {
  parts.tm_isdst = -1;  // mktime() finds out whether summer time applies
  return std::chrono::seconds{std::mktime(&parts)};
}

/// Parses the whole text by one of the formats. What it leaves out is midnight on the day of `now`.
std::optional<std::tm> parse(const std::string& text, Duration now,
                             std::initializer_list<const char*> formats) {
  for (const char* format : formats) {
    std::tm parts = local_parts(now);
    parts.tm_hour = parts.tm_min = parts.tm_sec = 0;
    if (const char* end = strptime(text.c_str(), format, &parts); end != nullptr && *end == '\0')
      return parts;
  }
  return std::nullopt;
}

std::optional<std::tm> time_of_day(const std::string& text, Duration day) {
  return parse(text, day, {"%H:%M", "%H:%M:%S"});
}

}  // namespace

std::optional<Duration> period_of(const std::string& text) {
  constexpr std::int64_t kMaxMs = 1'000LL * 365 * 86'400'000;
  const std::map<std::string, std::int64_t> units{
      {"ms", 1}, {"s", 1'000}, {"m", 60'000}, {"h", 3'600'000}, {"d", 86'400'000}};
  const std::size_t digits = std::min(text.find_first_not_of("0123456789"), text.size());
  const auto unit = units.find(text.substr(digits));
  if (unit == units.end()) return std::nullopt;
  const auto count = actors::to_number(text.substr(0, digits), 0, kMaxMs / unit->second);
  if (!count) return std::nullopt;
  return Duration{*count * unit->second};
}

std::optional<Duration> moment_of(const std::string& text, Duration now) {
  if (const auto period = period_of(text)) return now - *period;
  if (auto parts = time_of_day(text, now)) {
    if (from_local_parts(*parts) > now) --parts->tm_mday;
    return from_local_parts(*parts);
  }
  const auto date = parse(text, now, {"%F", "%F %H:%M", "%F %H:%M:%S", "%FT%H:%M", "%FT%H:%M:%S"});
  if (!date) return std::nullopt;
  const Duration wall = from_local_parts(*date);
  const bool day_exists =
      local_parts(wall).tm_mday == date->tm_mday;  // February 30 becomes March 2
  return day_exists ? std::optional{wall} : std::nullopt;
}

TimeRange range_of(const std::string& since, const std::string& until, Duration now) {
  TimeRange out{moment_of(since, now), moment_of(until, now)};
  if (auto parts = out.since ? time_of_day(until, *out.since) : std::nullopt) {
    if (from_local_parts(*parts) <= *out.since) ++parts->tm_mday;
    out.until = from_local_parts(*parts);
  }
  return out;
}

std::optional<TimeRange> month_of(const std::string& text, Duration now) {
  const bool is_relative = text == "this" || text == "last";
  auto parts = parse(is_relative ? local_text(now, "%Y-%m") : text, now, {"%Y-%m"});
  if (!parts) return std::nullopt;
  parts->tm_mday = 1;
  if (text == "last") --parts->tm_mon;
  const Duration begin = from_local_parts(*parts);
  ++parts->tm_mon;
  return TimeRange{begin, from_local_parts(*parts)};
}

std::string local_text(Duration wall, const char* format) {
  const std::tm parts = local_parts(wall);
  std::array<char, 64> text{};
  return {text.data(), std::strftime(text.data(), text.size(), format, &parts)};
}

}  // namespace tools
