// A controller loses Redis. It leads again, or a standby takes over.
#include "tests/actors/pools.h"

using namespace actors;

TEST_CASE("takeover: the old leader began a maintenance and a pause: both stay") {
  World world{pool_of(1, 1)};
  world.add("a", "wh1");
  world.run(15s);
  world.give(input::MaintenanceAsked{{"s1"}});
  world.pause();
  world.run(1s);
  world.fail("", FaultKind::lease_lost);
  world.give(input::MaintenanceAsked{{"s1"}, false});  // it has not noticed yet, and tries to save
  world.run(5s);
  world.run_without_controller(0s);
  for (int start = 0; start < 2; ++start) {
    world.run(15s);
    CHECK(world.seen("s1").actor.in_maintenance());
    CHECK(world.reconciler().pool_state() == PoolState::paused);
    CHECK(world.parked("a"));
    world.check_replays();
    world.run_without_controller(1s);
  }
}

TEST_CASE("takeover: the standby adopts a migration") {
  World world{pool_of(1, 1), 10s};
  add_pair(world, 900);
  REQUIRE(world.run_until([&] { return world.migrating("a"); }));
  world.fail("", FaultKind::lease_lost);
  world.run(2s);
  world.run_without_controller(0s);
  REQUIRE(world.run_until([&] { return world.out("a"); }, 30s));
  world.check_replays();
  CHECK(world.migrations().empty());  // it has not begun one of its own
  CHECK(world.models().store().moves().empty());
  std::string inputs;
  for (const auto& [id, fields] : world.models().store().journal())
    for (const auto& [name, text] : fields)
      if (name == "inputs") inputs += text;
  CHECK(inputs.contains(input::DefinitionDone::kKind));
  CHECK(!inputs.contains(input::MigrateDone::kKind));
}

TEST_CASE("takeover: a VM that an operator has moved stays for its whole hold") {
  Settings settings = pool_of(1, 1);
  settings.hold_manual = 10min;
  World world{settings};
  world.add("a", "wh1", 10);
  world.run(15s);
  world.give(input::MoveAsked{vm_id("a"), {"s1"}});
  REQUIRE(world.run_until([&] { return world.out("a"); }));
  world.run(1s);
  world.run_without_controller(5s);
  world.run(9min);
  CHECK(world.out("a"));
  world.run(2min);
  CHECK(world.parked("a"));
  world.check_replays();
}

TEST_CASE("takeover: Redis lost its data, and nobody else led: the controller fills it again") {
  World world{pool_of(1, 1)};
  world.run(1s);
  world.give(input::MaintenanceAsked{{"s1"}});
  world.pause(world.now() + 10s);
  world.fail("", FaultKind::redis_emptied);
  world.mend("", FaultKind::redis_emptied);
  world.run(1s);
  world.run_without_controller(1s);
  world.run(1s);
  CHECK(world.seen("s1").actor.in_maintenance());
  CHECK(world.reconciler().pool_state() == PoolState::paused);
  world.run(8s);
  CHECK(world.reconciler().pool_state() == PoolState::leading);
}

TEST_CASE(
    "takeover: a migration ended while Redis was gone: its saved definition is deleted later") {
  World world{pool_of(1, 1)};
  add_pair(world, 900);
  REQUIRE(world.run_until([&] { return world.migrating("a"); }));
  world.fail("", FaultKind::redis_gone);
  world.run(5s);
  world.stop("a");
  world.run(1s);
  REQUIRE(world.models().store().moves().size() == 1);
  world.mend("", FaultKind::redis_gone);
  world.run(1s);
  CHECK(world.models().store().moves().empty());
}
