// Times as people type them after --since and --until, and as commands print them.
#pragma once

#include <optional>
#include <string>

#include "reactor/time.h"

namespace tools {

/// Parses `500ms`, `90s`, `10m`, `12h` or `3d`. None: the text is no such period.
std::optional<reactor::Duration> period_of(const std::string& text);

/// Parses a period before `now`, a time of day such as `02:50` or `02:50:30`, or a date with an
/// optional time, such as `2027-01-05 02:50`. A time of day is the last one up to `now`. All are in
/// local time, and both `now` and the result are since 1970. None: the text is none of these.
std::optional<reactor::Duration> moment_of(const std::string& text, reactor::Duration now);

/// From --since and --until; each is since 1970.
struct TimeRange {
  std::optional<reactor::Duration> since{}, until{};
  bool has(reactor::Duration wall) const {
    return since.value_or(wall) <= wall && wall <= until.value_or(wall);
  }
};
/// An empty text sets no limit. A time of day for `until` is the first one after `since`. Both
/// texts must be valid for moment_of().
TimeRange range_of(const std::string& since, const std::string& until, reactor::Duration now);

/// Parses a calendar month in local time: `2027-03`, `this` or `last`. The range ends where the
/// next month begins. None: the text is no month.
std::optional<TimeRange> month_of(const std::string& text, reactor::Duration now);

/// Formats a time since 1970 in local time, by a format of strftime().
std::string local_text(reactor::Duration wall, const char* format = "%Y-%m-%d %H:%M:%S");

}  // namespace tools
