// `schedule` in conf.yaml: the times of the week as people write them.
#include <doctest/doctest.h>

#include "drivers/config/config.h"

namespace {

using namespace drivers::config;
using namespace std::chrono_literals;

std::variant<Loaded, Faults> with_time(const std::string& during) {
  return read("hosts: [{name: srv1, may_sleep: false}]\nschedule:\n  - min_hosts: 2\n    during: " +
              during + "\n");
}

std::tuple<std::int64_t, reactor::Duration, reactor::Duration> time_of(const std::string& during) {
  const actors::WeeklyTime time = std::get<Loaded>(with_time(during)).settings.schedule.at(0).time;
  return {time.days, time.from, time.lasts};
}

TEST_CASE("schedule: days, hours, or both") {
  using Time = decltype(time_of(""));
  CHECK(time_of("Mon-Fri 07:00-19:00") == Time{0b001'1111, 7h, 12h});
  CHECK(time_of("monday..friday 7:30 - 24:00") == Time{0b001'1111, 450min, 990min});
  CHECK(time_of("Sat, Sun") == Time{0b110'0000, 0h, 24h});
  CHECK(time_of("Fri-Mon,Wed") == Time{0b111'0101, 0h, 24h});
  CHECK(time_of("22:00-06:00") == Time{0b111'1111, 22h, 8h});
}

TEST_CASE("schedule: what is no time of the week is a fault that shows a good one") {
  for (const char* during : {"9-17", "weekdays", "T 08:00-09:00", "08:00", "08:00-08:00",
                             "25:00-26:00", "08:00-09:00 Mon", "Mon-"}) {
    CAPTURE(std::string{during});
    const auto result = with_time(during);
    REQUIRE(std::holds_alternative<Faults>(result));
    CHECK(to_text(std::get<Faults>(result), "f").contains("such as \"Mon-Fri 07:00-19:00\""));
  }
}

TEST_CASE("schedule: an entry must demand something, and a reload names what has changed") {
  CHECK(to_text(std::get<Faults>(read("schedule: [{during: Mon}]")), "f")
            .contains("demands nothing"));
  const auto changes =
      difference(std::get<Loaded>(with_time("Mon")), std::get<Loaded>(with_time("Tue")));
  REQUIRE(changes.size() == 1);
  CHECK(changes[0].text == "schedule[1].during: Mon -> Tue");
}

}  // namespace
