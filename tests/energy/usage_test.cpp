// The sums of a period, from minutes and from hours.
#include "drivers/energy/usage.h"

#include <doctest/doctest.h>

#include <fstream>
#include <random>

#include "tests/running_loop.h"

using namespace drivers::energy;
using namespace std::chrono_literals;
using actors::Cause;
using actors::ports::EnergyEntry;
using reactor::Duration;

namespace {

constexpr Duration kNewYear{1'767'225'600'000};  // 2026-01-01, UTC
constexpr Duration kDay = 24h;

/// A host or switch that draws these watts for so long. It would draw 100 W if it were awake.
EnergyEntry entry(Duration after, const char* name, Cause cause, std::int64_t watts,
                  Duration time = 1min) {
  EnergyEntry out{.at = kNewYear + after, .name = name, .joules = {}};
  out.joules.used.at(static_cast<std::size_t>(cause)) = watts * (time / 1s);
  out.joules.all_awake = (cause == Cause::sleep ? 100 : watts) * (time / 1s);
  out.joules.covered_ms = time.count();
  out.joules.asleep_ms = cause == Cause::sleep ? time.count() : 0;
  return out;
}

struct Files {
  void add(const std::vector<EnergyEntry>& entries) const { REQUIRE(files.append(entries).ok()); }
  void sum_up_before(Duration after) const {
    for (const std::string& day : files.days_to_sum_up(kNewYear + after))
      REQUIRE(files.sum_up(day).ok());
  }
  Usage usage(Duration from, Duration until) const {
    return read_usage(files, {kNewYear + from, kNewYear + until});
  }
  /// The energy and the number of entries that a reader of hours gets.
  std::pair<std::int64_t, int> by_hours(const Period& period) const {
    std::pair<std::int64_t, int> out;
    files.read(period, MinuteFiles::Detail::hours, [&](const EnergyEntry& one) {
      out.first += one.joules.total();
      ++out.second;
    });
    return out;
  }

  TempFolder folder;
  MinuteFiles files{folder.file("energy")};
};

TEST_CASE("usage: the hours give the same sum as the minutes, for any period") {
  const Files pool;
  std::mt19937 dice{7};  // NOLINT(cert-msc32-c,cert-msc51-cpp,bugprone-random-generator-seed)
  const auto random_minutes = [&](std::uint32_t max) { return Duration{1min} * (dice() % max); };
  std::vector<EnergyEntry> all;
  for (Duration after{}; after < 3 * kDay; after += 1min + random_minutes(9)) {
    all.push_back(entry(after, "a", Cause::idle, 50 + static_cast<std::int64_t>(dice() % 100)));
    pool.add({all.back()});
  }
  pool.sum_up_before(2 * kDay + 1h);
  CHECK(pool.by_hours({kNewYear, kNewYear + 2 * kDay}).second == 48);
  for (int round = 0; round < 200; ++round) {
    const Duration from = kNewYear - 1h + random_minutes(3 * 1'440) + (round % 2) * 17s;
    const Period period{from, from + random_minutes(round % 3 == 0 ? 90 : 3'000)};
    std::int64_t expected = 0;
    for (const EnergyEntry& one : all)
      expected += period.has(one.at) ? one.joules.total() : 0;
    CHECK(pool.by_hours(period).first == expected);
  }
}

TEST_CASE("usage: hours count only while their minutes are unchanged or deleted") {
  const Files pool;
  const std::string minutes = pool.folder.file("energy/2026-01-01.csv");
  pool.add({entry(0min, "a", Cause::idle, 1), entry(1min, "a", Cause::idle, 1)});
  pool.sum_up_before(kDay);
  CHECK(pool.files.days_to_sum_up(kNewYear + kDay).empty());

  SUBCASE("a standby gets a late minute") {
    pool.add({entry(2min, "a", Cause::idle, 1)});
    CHECK(pool.by_hours({}).first == 180);
    CHECK(pool.files.days_to_sum_up(kNewYear + kDay).size() == 1);
  }
  SUBCASE("an older file is restored") {
    std::ofstream{minutes} << "names\n" << to_lines({entry(0min, "a", Cause::idle, 1)});
    std::filesystem::last_write_time(minutes, std::filesystem::last_write_time(minutes) - 1h);
    CHECK(pool.by_hours({}).first == 60);
  }
  SUBCASE("the minutes are deleted") {
    std::filesystem::remove(minutes);
    CHECK(pool.usage(0h, 1h).sum.total() == 120);
    CHECK(pool.usage(0h, 30 * kDay).sum.total() == 120);
    CHECK(pool.usage(0h, 30 * kDay).step == 1h);
  }
}

TEST_CASE("usage: a day with a damaged line keeps its other lines, and each reader hears of it") {
  const Files pool;
  pool.add({entry(0min, "a", Cause::idle, 1)});
  std::ofstream{pool.folder.file("energy/2026-01-01.csv"), std::ios::app} << "1767225660;a;1\n";
  pool.sum_up_before(kDay);
  CHECK(pool.usage(0h, 30 * kDay).damaged_lines == 1);
  std::filesystem::remove(pool.folder.file("energy/2026-01-01.csv"));
  CHECK(pool.usage(0h, 30 * kDay).damaged_lines == 1);
  CHECK(pool.usage(0h, 30 * kDay).sum.total() == 60);
}

TEST_CASE("usage: the line ends of Windows and empty lines change nothing") {
  const Files pool;
  std::string line = to_lines({entry(0min, "a", Cause::idle, 1)});
  line.insert(line.size() - 1, "\r");
  std::filesystem::create_directory(pool.folder.file("energy"));
  std::ofstream{pool.folder.file("energy/2026-01-01.csv")} << "names\r\n" << line << "\r\n\n";
  CHECK(pool.usage(0h, 1h).sum.total() == 60);
  CHECK(pool.usage(0h, 1h).damaged_lines == 0);
}

TEST_CASE("usage: a gap has no point, and a part of a minute has its true power") {
  const Files pool;
  pool.add({entry(0min, "a", Cause::idle, 100), entry(0min, "b", Cause::sleep, 10),
            entry(0min, "lan", Cause::network, 30)});
  for (const Duration run : {20s, 15s})  // of two controllers
    pool.add({entry(5min, "a", Cause::idle, 100, run), entry(5min, "b", Cause::sleep, 10, run),
              entry(5min, "lan", Cause::network, 30, run - 5s)});
  const Usage usage = pool.usage(-30 * kDay, 1h);
  CHECK(usage.step == 1min);
  CHECK(usage.recorded == 95s);
  REQUIRE(usage.points.size() == 2);
  CHECK(usage.points[1].at == kNewYear + 5min);
  for (const Point& point : usage.points) {
    CHECK(point.used_mw == 140'000);
    CHECK(point.all_awake_mw == 230'000);
    CHECK(point.awake_hosts_milli == 1'000);
  }
  CHECK(is_switch(usage.by_name.at("lan")));
  CHECK_FALSE(is_switch(usage.by_name.at("b")));
}

TEST_CASE("usage: lines of 1.0 say who slept, but not how many VMs moved, also as hours") {
  const Files pool;
  std::filesystem::create_directory(pool.folder.file("energy"));
  std::ofstream{pool.folder.file("energy/2026-01-01.csv")}
      << "names\n1767225600,a,0,0,600,0,0,0,6000,600,60000,0,0,0\n";
  EnergyEntry later = entry(kDay, "a", Cause::idle, 100);
  later.joules.moves = 3;
  pool.add({later});
  pool.sum_up_before(2 * kDay);
  for (const char* day : {"energy/2026-01-01.csv", "energy/2026-01-02.csv"}) {
    const Usage both = pool.usage(0h, 30 * kDay);
    CHECK(both.sum.asleep_ms == 60'000);
    CHECK(both.sum.moves == 3);
    CHECK_FALSE(both.counts_all_moves);
    CHECK(pool.usage(kDay, 30 * kDay).counts_all_moves);
    std::filesystem::remove(pool.folder.file(day));
  }
}

}  // namespace
