// A time that returns each week, such as office hours. Pure.
#pragma once

#include <optional>

#include "actors/base/fields.h"

namespace actors {

/// The default is the whole week.
struct WeeklyTime {
  static constexpr std::int64_t kEveryDay = 0b111'1111;
  static constexpr reactor::Duration kDay = std::chrono::days{1};

  std::int64_t days = kEveryDay;  ///< one bit for each day on which it begins; Monday is the lowest
  reactor::Duration from{};       ///< after midnight
  reactor::Duration lasts = kDay;  ///< at most a day; it may end on the next day

  /// `local` is the local time since 1970.
  bool contains(reactor::Duration local) const { return left_of_today(local).has_value(); }
  /// How long it goes on after `local`, which it must contain. None: it never ends.
  std::optional<reactor::Duration> left_at(reactor::Duration local) const;

  static void fields(auto& archive, auto& self) {
    archive("days", self.days)("from_ms", self.from)("lasts_ms", self.lasts);
  }

 private:
  std::optional<reactor::Duration> left_of_today(reactor::Duration local) const;
};

}  // namespace actors
