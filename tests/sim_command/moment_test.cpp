// The times that people type after --since and --until.
#include "tools/base/moment.h"

#include <doctest/doctest.h>

#include <cstdlib>
#include <ctime>

namespace {

/// Central European time for one test. It changes to summer time on 2027-03-28.
struct InBerlin {
  InBerlin() {
    set("CET-1CEST,M3.5.0,M10.5.0/3");
    morning = tools::moment_of("2027-03-28 08:00", {}).value();
  }
  ~InBerlin() { set("UTC"); }
  InBerlin(const InBerlin&) = delete;
  InBerlin& operator=(const InBerlin&) = delete;
  static void set(const char* zone) {
    setenv("TZ", zone, 1);
    tzset();
  }

  reactor::Duration morning{};
  std::string at(const char* text) const {
    return tools::local_text(tools::moment_of(text, morning).value());
  }
};

}  // namespace

TEST_CASE_FIXTURE(InBerlin,
                  "times: a time of day is the last one so far, also over a change of the clocks") {
  CHECK(at("07:59:30") == "2027-03-28 07:59:30");
  CHECK(at("1:30") == "2027-03-28 01:30:00");
  CHECK(at("22:00") == "2027-03-27 22:00:00");
  CHECK(at("9h") == "2027-03-27 22:00:00");
  CHECK(at("2027-01-05T02:50") == "2027-01-05 02:50:00");
  CHECK(at("2027-01-05") == "2027-01-05 00:00:00");
}

TEST_CASE_FIXTURE(InBerlin, "times: --until is the first such time after --since") {
  const auto until = [&](const char* since, const char* text) {
    return tools::local_text(tools::range_of(since, text, morning).until.value());
  };
  CHECK(until("22:00", "06:00") == "2027-03-28 06:00:00");
  CHECK(until("07:00", "09:00") == "2027-03-28 09:00:00");
  CHECK(until("2027-01-05 23:00", "01:00") == "2027-01-06 01:00:00");
}

TEST_CASE_FIXTURE(InBerlin, "times: a month lasts from its first midnight to that of the next") {
  const auto month = [&](const char* text, reactor::Duration now) {
    const tools::TimeRange range = tools::month_of(text, now).value();
    return tools::local_text(range.since.value()) + " to " + tools::local_text(range.until.value());
  };
  const reactor::Duration new_year = tools::moment_of("2027-01-31", morning).value();
  CHECK(month("this", morning) == "2027-03-01 00:00:00 to 2027-04-01 00:00:00");
  CHECK(month("last", new_year) == "2026-12-01 00:00:00 to 2027-01-01 00:00:00");
  CHECK(month("2027-02", new_year) == "2027-02-01 00:00:00 to 2027-03-01 00:00:00");
  for (const char* text : {"", "2027", "2027-13", "2027-03-01", "March"})
    CHECK_MESSAGE(!tools::month_of(text, morning), text);
}

TEST_CASE("times: other texts are refused") {
  for (const char* text : {"", "5", "h", "-1h", "25:00", "02:50 pm", "99999999999999999d",
                           "yesterday", "2027-02-30 01:00"})
    CHECK_MESSAGE(!tools::moment_of(text, {}), text);
}
