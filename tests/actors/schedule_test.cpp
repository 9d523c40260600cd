// `schedule` of conf.yaml: office hours and minimums.
#include "actors/pool/inhibited.h"
#include "actors/views/status.h"
#include "tests/actors/pools.h"
#include "tests/actors/requests.h"

namespace schedule_test {

using namespace actors;
using std::chrono::days;

constexpr Duration kMonday = days{4};  // 5 January 1970

/// Four hosts, and a small VM on each of the first three.
World three_vms(std::vector<ScheduleEntry> schedule) {
  Settings settings;
  settings.power.wake_test = WakeTestMode::off;
  for (const char* name : {"h1", "h2", "h3", "h4"})
    settings.hosts.push_back({.name = {name}, .wake_methods = {"wol"}});
  settings.schedule = std::move(schedule);
  World world{settings, 20s};
  world.add("db1", "h1");
  world.add("db2", "h2");
  world.add("web", "h3");
  return world;
}

/// A daily time that begins so long after the start of a World.
WeeklyTime after_start(Duration from, Duration lasts) {
  World world = three_vms({});
  world.run(1s);
  return {.from = (world.reconciler().pool().history.local_time + from) % days{1}, .lasts = lasts};
}

std::int64_t hosts_up(const World& world) {
  return std::ranges::count_if(std::array{"h1", "h2", "h3", "h4"},
                               [&](const char* host) { return world.up(host); });
}

TEST_CASE("weekly time: hours that pass midnight belong to the day on which they begin") {
  const WeeklyTime friday_night{.days = 1 << 4, .from = 22h, .lasts = 8h};
  CHECK_FALSE(friday_night.contains(kMonday + days{4} + 5h));
  CHECK_FALSE(friday_night.contains(kMonday + days{4} + 22h - 1ms));
  CHECK(friday_night.left_at(kMonday + days{4} + 22h) == 8h);
  CHECK(friday_night.left_at(kMonday + days{5} + 5h) == 1h);
  CHECK_FALSE(friday_night.contains(kMonday + days{5} + 6h));
  CHECK_FALSE(friday_night.contains(kMonday + days{5} + 23h));
}

TEST_CASE("weekly time: whole days in a row are one period, and the whole week never ends") {
  CHECK(WeeklyTime{.days = 0b110'0000}.left_at(kMonday + days{5} + 1h) == 47h);
  CHECK(WeeklyTime{}.contains(kMonday));
  CHECK(WeeklyTime{}.left_at(kMonday + 1h) == std::nullopt);
}

TEST_CASE("schedule: a minimum keeps hosts awake, and no VM moves in vain") {
  World world = three_vms({{.min_hosts = 3}});
  world.run(30min);
  CHECK(hosts_up(world) == 3);
  CHECK(world.place("db1") == "h1");
  CHECK(world.place("db2") == "h2");
  CHECK(world.place("web") == "h3");
  world.check_replays();
}

TEST_CASE("schedule: hosts wake when office hours begin, and sleep after them") {
  World world = three_vms({{.min_hosts = 2}, {.time = after_start(1h, 1h), .min_hosts = 4}});
  world.run(55min);
  CHECK(hosts_up(world) == 2);
  world.run(10min);
  CHECK(hosts_up(world) == 4);
  world.run_without_controller(10s);
  CHECK_FALSE(world.run_until([&] { return hosts_up(world) < 4; }, 50min));
  world.run(15min);
  CHECK(hosts_up(world) == 2);
}

TEST_CASE("schedule: a host in maintenance does not count for the minimum") {
  World world = three_vms({{.min_hosts = 3}});
  world.run(5min);
  REQUIRE_FALSE(world.up("h4"));
  world.give(input::MaintenanceAsked{{"h1"}});
  world.run(10min);
  CHECK(world.up("h4"));
}

TEST_CASE("schedule: VMs stay during their time, without a gap between two entries") {
  World world = three_vms({{.time = after_start(0s, 1h), .no_moves = {"db*"}},
                           {.time = after_start(1h, 1h), .no_moves = {"db?"}}});
  const auto has_moved = [&] { return world.place("db1") != "h1" || world.place("db2") != "h2"; };
  CHECK_FALSE(world.run_until(has_moved, 30min));
  CHECK(world.place("web") != "h3");
  CHECK_FALSE(requests::decide(world, api::Migrate{{}, "db1", {"h2"}}).ok());
  world.run_without_controller(10s);
  CHECK_FALSE(world.run_until(has_moved, 85min));
  CHECK(world.reconciler().alerts().open().empty());
  CHECK(world.run_until(has_moved, 20min));
}

TEST_CASE("schedule: an operator can make an exception, which lasts until the time is over") {
  World world = three_vms({{.time = after_start(0s, 1h), .min_hosts = 4}});
  const auto type = [&](const api::Inhibit& request) {
    const auto accepted = requests::decide(world, request);
    for (const Input& input : accepted.value().inputs)
      world.give(input);
    world.run(15min);
  };
  world.run(1min);
  type({.end = true});
  CHECK(hosts_up(world) == 4);
  type({.name = kScheduleName, .end = true});
  CHECK(hosts_up(world) == 1);
  world.run(40min);
  CHECK(world.reconciler().pool().inhibitors.of_pool().empty());
}

}  // namespace schedule_test
