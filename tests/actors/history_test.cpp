// What the pool remembers of its VMs' loads, and what it expects of them.
#include "actors/base/json.h"
#include "actors/policy/cost.h"
#include "tests/actors/pools.h"

using namespace actors;

namespace {

constexpr std::int64_t kDay = 24 * kSlotsOfHour;

/// Works from 8:00 to 17:00 on the first five days of each week. Ends before `end`.
LoadHistory desktop(std::int64_t end) {
  LoadHistory out;
  for (std::int64_t slot = 0; slot < end; ++slot) {
    const std::int64_t hour = slot % kDay / kSlotsOfHour;
    out.add(slot, {slot / kDay % 7 < 5 && hour >= 8 && hour < 17 ? 1'000 : 0});
  }
  return out;
}

Mcores rise_at(std::int64_t day, std::int64_t minute) {
  return desktop(day * kDay + minute * 2).outlook().rise;
}

/// 2 cores in each of these slots, and nearly nothing in the others.
Series peaks_at(const std::vector<std::size_t>& slots) {
  Series out;
  out.fill(10);
  for (const std::size_t slot : slots)
    out[slot] = 2'000;
  return out;
}

}  // namespace

TEST_CASE("history: the morning is expected from the third day, and only shortly before it") {
  CHECK(rise_at(1, 7 * 60 + 40) == Mcores{});
  CHECK(rise_at(2, 7 * 60 + 40) > Mcores{900});
  CHECK(rise_at(2, 6 * 60) == Mcores{});
  CHECK(rise_at(2, 12 * 60) == Mcores{});
}

TEST_CASE("history: after a week, Monday has a morning and Saturday has none") {
  CHECK(rise_at(14, 7 * 60 + 40) > Mcores{900});
  CHECK(rise_at(12, 7 * 60 + 40) == Mcores{});
}

TEST_CASE("history: a nightly job of ten minutes is expected with its full load") {
  LoadHistory history;
  for (std::int64_t slot = 0; slot < 2 * kDay + 230; ++slot)
    history.add(slot, {slot % kDay >= 250 && slot % kDay < 270 ? 6'000 : 50});
  CHECK(history.outlook().rise > Mcores{5'500});
}

TEST_CASE("history: its size is bounded, whatever the loads and the clock do") {
  LoadHistory history = desktop(20 * kDay);
  history.add(INT32_MAX, {INT64_MAX});
  history.add(0, {-5});
  CHECK(history.is_valid());
  CHECK(to_json(desktop(20 * kDay)).dump().size() < 1'200);
}

TEST_CASE("history: peaks that repeat count more than one, until they have stopped") {
  const auto peaks = [](const std::vector<std::size_t>& slots) {
    return peaks_of(peaks_at(slots), {1'000});
  };
  CHECK(peaks({}).possible == Mcores{});
  CHECK(peaks({355}).possible > Mcores{});
  CHECK(peaks({355}).expected == Mcores{});
  CHECK(peaks({325, 335, 345, 355}).expected > Mcores{});
  CHECK(peaks({225, 235, 245, 255}).expected == Mcores{});
  Series boot{};
  boot[350] = 2'000;
  CHECK(peaks_of(boot, {1'000}).possible == Mcores{});
  CHECK(peaks_of(peaks_at({345, 355}), {2'000}).possible == Mcores{});
}

TEST_CASE("history: it follows a VM to another host, and survives a restart") {
  Settings settings = pool_of(2, 0);
  World world{settings};
  world.add("a", "wh1", 400);
  world.run(70min);
  world.load("a", 0);
  world.run_without_controller(10s);
  world.come_up("wh2");
  world.move("a", "wh2");
  world.run(2min);
  REQUIRE(world.place("a") == "wh2");
  CHECK(world.seen("wh2").load.demand().now < Mcores{100});
  CHECK(world.seen("wh2").load.demand(vm_id("a")).usual > Mcores{250});
  world.check_replays();
}

TEST_CASE("history: a quick restart moves no load to another time") {
  World world{pool_of(1, 0)};
  world.add("a", "wh1");
  world.add("b", "wh1");
  world.run(2min);
  const auto first_slot = [&] {
    return world.pool().history.find(vm_id("a"))->periods_since(0).front().first_slot;
  };
  const std::int64_t first = first_slot();
  world.load_all(900);  // a lack of CPU saves the history at once
  REQUIRE(world.run_until([&] { return world.count("a", ReasonCode::lacks_cpu) == 1; }));
  world.run(2s);
  world.run_without_controller(2s);
  world.run(2min);
  CHECK(first_slot() == first);
}

TEST_CASE("history: that of a deleted VM is forgotten") {
  World world{pool_of(1, 0)};
  world.add("a", "wh1");
  world.run(2min);
  world.stop("a");
  world.run(1min);
  CHECK(world.pool().history.find(vm_id("a")) != nullptr);
  world.run(20min);
  CHECK(world.pool().history.vms.empty());
}
