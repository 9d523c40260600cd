// A VM that an agent has paused, because its host ran out of memory, must not stay paused while
// another host has room for it.
#include "actors/views/explanation.h"
#include "tests/actors/pools.h"

using namespace actors;
using enum ReasonCode;

namespace {

bool is_paused(const World& world, World::Name host) {
  const auto* domain = world.sim().domain(world.host_at(host), world.vm_at("grower"));
  return domain != nullptr && domain->state == ports::DomainState::paused;
}

bool runs_only_on(const World& world, World::Name host) {
  const auto* domain = world.sim().domain(world.host_at(host), world.vm_at("grower"));
  return domain != nullptr && executes(domain->state) &&
         world.sim().vms()[world.vm_at("grower")].on.size() == 1;
}

bool has_alert(const World& world) {
  return std::ranges::count(world.reconciler().alerts().open(), AlertKind::out_of_memory,
                            &Alert::kind) > 0;
}

bool explains_pause(const World& world, World::Name name) {
  const auto lines = explanation_of(world.now(), world.reconciler(), name).value().lines;
  return std::ranges::any_of(
      lines, [](const auto& line) { return line.why.starts_with("nemuri has paused it"); });
}

/// wh1 has 16 GiB. `fixed` has 8 GiB, and may not leave. The owner of `grower` has started it there
/// with 12 GiB. It has then grown, until the agent paused it. s1 is in maintenance.
World with_paused_vm() {
  Settings settings = pool_of(1, 1);
  for (HostConfig& host : settings.hosts)
    host.may_sleep = false;
  World world{settings};
  world.hardware("wh1").memory = {16 << 20};
  world.add("fixed", "wh1", 50, 8);
  world.vm("fixed").labels = {"hosts=wh1"};
  world.run(15s);
  world.give(input::MaintenanceAsked{{"s1"}, true});
  world.define({.name = "grower", .on = {"wh1"}, .memory = {12 << 20}, .resident_pct = 40});
  world.add("grower", "wh1", 50);
  world.run(1min);
  world.sim().need(world.vm_at("grower"), {.need = {11 << 20}});
  REQUIRE(world.run_until([&] { return is_paused(world, "wh1"); }, 2min));
  world.run(1min);
  REQUIRE(is_paused(world, "wh1"));
  return world;
}

void offer_room_and_await_migration(World& world) {
  world.give(input::MaintenanceAsked{{"s1"}, false});
  REQUIRE(world.run_until([&] { return world.migrating("grower"); }, 1min));
  REQUIRE(is_paused(world, "wh1"));
}

}  // namespace

TEST_CASE("memory pause: without room anywhere, the VM stays paused, and everything says why") {
  World world = with_paused_vm();
  world.run(30min);
  CHECK(is_paused(world, "wh1"));
  CHECK(has_alert(world));
  CHECK(world.count("grower", paused_for_memory) == 1);
  CHECK(world.count("grower", paused_by_owner) == 0);
  CHECK(explains_pause(world, "grower"));
  CHECK(explains_pause(world, "wh1"));

  world.shut_off("fixed");
  CHECK(world.run_until([&] { return world.count("grower", runs_after_pause) == 1; }, 10s));
  CHECK(world.run_until([&] { return !has_alert(world); }, 10s));
}

TEST_CASE("memory pause: if nothing else can leave, the paused VM moves, and runs on its target") {
  World world = with_paused_vm();
  offer_room_and_await_migration(world);
  CHECK(world.migrations().back().call.method.mode == ports::MigrationMode::precopy);
  SUBCASE("without a fault") {}
  SUBCASE("the next controller finds the migration") {
    world.run_without_controller(1s);
    REQUIRE(world.migrating("grower"));
  }
  SUBCASE("the next controller finds the VM on its target") {
    world.run_without_controller(1min);
    REQUIRE(is_paused(world, "s1"));
  }
  SUBCASE("the first migration fails") {
    world.run(3s);
    REQUIRE(world.models().migrator().abort(world.vm_at("grower")).ok());
    world.run(5s);
    CHECK(is_paused(world, "wh1"));
  }
  REQUIRE(world.run_until([&] { return runs_only_on(world, "s1"); }));
  world.run(2min);
  CHECK(runs_only_on(world, "s1"));
  CHECK(world.out("grower"));
  CHECK_FALSE(has_alert(world));
  CHECK(world.acts(ports::DomainAct::suspend) == 0);
}

TEST_CASE("memory pause: a VM that is migrated by hand is resumed, too") {
  World world = with_paused_vm();
  world.move("grower", "s1");
  CHECK(world.run_until([&] { return runs_only_on(world, "s1"); }, 1min));
}

TEST_CASE("memory pause: the rest of a lost VM fills a host as any other VM does") {
  Settings settings = pool_of(1, 1);
  for (HostConfig& host : settings.hosts)
    host.may_sleep = false;
  World world{settings, 20s};
  world.hardware("wh1").memory = {16 << 20};
  world.add("lost", "wh1", 50, 8);
  world.run(15s);
  world.move("lost", "s1", ports::MigrationMode::postcopy);
  world.break_postcopy("lost");
  world.fail("s1", FaultKind::host_crash);
  world.run(10s);
  world.mend("s1", FaultKind::host_crash);
  world.run(10min);
  REQUIRE(world.count("lost", other_end_missing) == 1);

  world.define({.name = "grower", .on = {"wh1"}, .memory = {12 << 20}, .resident_pct = 40});
  world.add("grower", "wh1", 50);
  world.run(1min);
  world.sim().need(world.vm_at("grower"), {.need = {11 << 20}});
  CHECK(world.run_until([&] { return runs_only_on(world, "s1"); }));
}
