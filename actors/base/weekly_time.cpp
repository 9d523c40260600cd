#include "actors/base/weekly_time.h"

#include <chrono>

namespace actors {

using reactor::Duration;

// Returns the rest of the period that has begun within the last 24 hours. None: it is over, or
// there was none.
std::optional<Duration> WeeklyTime::left_of_today(Duration local) const {
  const auto day = std::chrono::floor<std::chrono::days>(local - from);
  const unsigned from_monday =
      std::chrono::weekday{std::chrono::local_days{day}}.iso_encoding() - 1;
  const Duration left = day + from + lasts - local;
  const bool has_that_day = (days >> from_monday & 1) != 0;
  return has_that_day && left > Duration{} ? std::optional{left} : std::nullopt;
}

// Whole days that follow each other, such as Saturday and Sunday, are one period.
std::optional<Duration> WeeklyTime::left_at(Duration local) const {
  Duration end = local;
  while (const auto more = left_of_today(end)) {
    end += *more;
    if (end - local >= std::chrono::weeks{1}) return std::nullopt;
  }
  return end - local;
}

}  // namespace actors
