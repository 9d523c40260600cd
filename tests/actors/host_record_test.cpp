#include "actors/messages/host_record.h"

#include <doctest/doctest.h>

#include <chrono>

#include "tests/actors/snapshot.h"

using namespace actors;
using namespace std::chrono_literals;
using reactor::Instant;

namespace {

const HostConfig kPlan{.name = {"s1"}, .wake_methods = {"wol", "ipmi"}};

HostRecord with_wakes(int good, int bad, Duration took) {
  HostRecord out;
  for (int i = 0; i < good; ++i)
    out.woke(Instant{1h}, kPlan, 0, took, took, true);
  for (int i = 0; i < bad; ++i)
    out.failed(kPlan, 1);
  return out;
}

}  // namespace

TEST_CASE("wake record: proven by a wake, for proof_max_age") {
  const PowerSettings settings;
  HostRecord record;
  CHECK_FALSE(record.proven(Instant{1h}, settings));
  record.failed(kPlan, 1);
  CHECK_FALSE(record.proven(Instant{1h}, settings));
  record.woke(Instant{1h}, kPlan, 0, 5s, 5s, false);  // booted anew
  CHECK_FALSE(record.proven(Instant{1h}, settings));
  record.woke(Instant{1h}, kPlan, 0, 5s, 5s, true);
  CHECK(record.proven(Instant{1h} + settings.wake_test_max_age - 1ms, settings));
  CHECK_FALSE(record.proven(Instant{1h} + settings.wake_test_max_age, settings));
}

TEST_CASE(
    "wake record: each way by itself: those before the one that woke had their turns in vain") {
  HostRecord record;
  record.woke(Instant{1h}, kPlan, 1, 65s, 5s, true);
  REQUIRE(record.methods().size() == 2);
  CHECK(record.methods()[0].name == "wol");
  CHECK(record.methods()[0].tried == 1);
  CHECK(record.methods()[0].woke == 0);
  CHECK_FALSE(record.methods()[0].took.percentile(50));
  CHECK(record.methods()[1].woke == 1);
  CHECK(record.methods()[1].took.percentile(50) == 5s);
  CHECK(record.wake_times().percentile(50) == 65s);
}

TEST_CASE("wake record: percentiles by nearest rank, of the last 32") {
  RecentTimes times;
  CHECK_FALSE(times.percentile(95));
  for (int i = 1; i <= 100; ++i)
    times.add(Duration{i});
  CHECK(times.percentile(50) == 84ms);  // of 69..100
  CHECK(times.percentile(95) == 99ms);
  CHECK(times.percentile(100) == 100ms);
}

TEST_CASE("wake record: a host is reliable if at most one wake in ten fails") {
  CHECK(HostRecord{}.is_reliable());
  CHECK(with_wakes(9, 1, 4s).is_reliable());
  CHECK_FALSE(with_wakes(8, 1, 4s).is_reliable());
}

TEST_CASE("wake record: another way to sleep needs new times and a new test") {
  HostRecord record = with_wakes(5, 0, 4s);
  record.set_sleep_mode(ports::SleepMode::poweroff);
  CHECK_FALSE(record.wake_times().percentile(50));
  CHECK_FALSE(record.woke_at());
}

TEST_CASE("wake record: kept and read by a controller on another clock: as old as it is") {
  HostRecord record = with_wakes(3, 1, 4s);
  record.slept(30s);
  const auto again = SavedHost::read(SavedHost{record}.to_text(1'000h), 998h);
  REQUIRE(again);
  CHECK(again->record.woke_at() == Instant{3h});
  CHECK(again->record.woken() == 3);
  CHECK(again->record.sleeps() == 1);
  CHECK_FALSE(SavedHost::read("{}", 0h));
  CHECK_FALSE(SavedHost::read("not JSON", 0h));
}

TEST_CASE("wake record: a method beyond the list counts as one try") {
  HostRecord record;
  record.failed(kPlan, 1'000);
  for (const WakeMethodRecord& method : record.methods())
    CHECK(method.tried == 1);
  CHECK(record.methods().size() == 3);
}
