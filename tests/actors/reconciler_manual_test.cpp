// What a person does on a host, and how long the host then stays awake.
#include "tests/actors/people.h"

namespace people {

TEST_CASE("manual: a host that somebody woke: left awake for a while, said once, then it sleeps") {
  World world = world_of_people();
  world.come_up("s1");
  world.run(9min);
  CHECK(world.state("s1") == HostState::awake);
  CHECK(world.count("s1", ReasonCode::manual_use) == 1);
  CHECK(waits(world)["why"].get<std::string>().ends_with("somebody woke it"));
  CHECK(waits(world)["clears_in_ms"].get<std::int64_t>() <= 62'000);
  CHECK(world.run_until([&] { return asleep(world); }, 2min));
  world.check_replays();
}

TEST_CASE("manual: a host that somebody uses: left awake by the next controller, too") {
  World world = world_of_people();
  world.come_up("s1");
  world.run(1min);
  world.run_without_controller(1s);
  world.run(8min);
  CHECK(world.state("s1") == HostState::awake);
  CHECK(world.run_until([&] { return asleep(world); }, 2min));
  world.check_replays();
}

TEST_CASE("manual: a VM comes to a host that falls asleep: the host is woken for it") {
  World world = quiet_world(1);
  REQUIRE(asleep(world));
  world.sim().lose(world.vm_at("a"));  // the models allow no VM on a sleeping host
  world.sim().undefine(world.host_at("wh1"), world.vm_at("a"));
  world.sim().end(world.host_at("wh1"), world.vm_at("a"), ports::ShutoffReason::migrated);
  REQUIRE(world.run_until([&] { return world.up("s1"); }, 20s));
  world.add("a", "s1");
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }, 20s));
  world.run(2s);
  CHECK(world.pool().vms.at(vm_id("a")).actor.host() == HostId{"s1"});
}

TEST_CASE("manual: a person has finished with a host: it sleeps at once") {
  World world = world_of_people();
  world.come_up("s1");
  world.run(10s);
  CHECK(world.state("s1") == HostState::awake);
  world.give(input::HostReleased{{"s1"}});
  CHECK(world.run_until([&] { return asleep(world); }, 20s));
  world.check_replays();
}

TEST_CASE("manual: a maintenance with an end, also if another controller runs by then") {
  World world = world_of_people();
  world.come_up("s1");
  world.run(10s);
  world.give(input::MaintenanceAsked{{"s1"}, true, world.now() + 20min});
  world.run(1min);
  SUBCASE("the same controller") {}
  SUBCASE("another controller") {
    world.run_without_controller(1s);
  }
  world.run(18min);
  CHECK(world.seen("s1").actor.in_maintenance());
  world.run(2min);
  CHECK_FALSE(world.seen("s1").actor.in_maintenance());
  CHECK(world.run_until([&] { return asleep(world); }, 15min));
  world.check_replays();
}

TEST_CASE("manual: a requested wake test does not wait until the host is left alone") {
  World world = world_of_people();
  world.come_up("s1");
  world.run(10s);
  world.give(input::WakeTestAsked{{{"s1"}}});
  CHECK(
      world.run_until([&] { return world.count("s1", ReasonCode::wake_test_passed) == 1; }, 1min));
}

TEST_CASE("manual: a wake test waits for its turn, and somebody wakes the host: no test") {
  World world = quiet_world(2);
  Settings settings = world.settings();
  settings.hold_manual = settings.power.manual_grace = 10min;
  world.set(settings);
  world.give(input::WakeTestAsked{{{"s1"}, {"s2"}}});
  world.run(100ms);
  world.give(input::HostWanted{{"s2"}});
  world.run(5min);
  CHECK(world.count("s1", ReasonCode::wake_test_passed) == 1);
  CHECK(world.count("s2", ReasonCode::wake_test_impossible) == 1);
  CHECK(world.count("s2", ReasonCode::wake_test_passed) == 0);
  CHECK(world.state("s2") == HostState::awake);
}

TEST_CASE("manual: somebody works at a terminal: asked again after a while, no failure") {
  World world = world_of_people();
  world.host("s1").refuses = ports::RefusalKind::person;
  world.come_up("s1");
  world.run(25min);
  CHECK(world.state("s1") == HostState::awake);
  CHECK(world.commands("s1").size() ==
        4);  // a suspend with its ack in the beginning; two suspends now
  world.host("s1").refuses.reset();
  CHECK(world.run_until([&] { return asleep(world); }, 10min));
}

TEST_CASE("manual: somebody migrates a VM just before nemuri does: it was migrated, not stopped") {
  World world = with_active_vm();
  world.load("a", 50);
  REQUIRE(world.run_until([&] { return world.pool().migration_of(vm_id("a")) != nullptr; }));
  world.give(input::DomainEvent{{{"s1"}, vm_id("a"), ports::DomainEvent::stopped_migrated}});
  world.run(100ms);
  CHECK(world.pool().inventory.at(vm_id("a")).left_home);
}

TEST_CASE("manual: a move of ours is no sign of a person") {
  World world = with_active_vm();
  world.load("a", 50);
  REQUIRE(world.run_until([&] { return world.parked("a"); }, 2min));
  CHECK(world.run_until([&] { return asleep(world); }, 1min));
}

TEST_CASE("manual: the record of a host with many definitions is written late, but completely") {
  World world = quiet_world(1);
  for (int n = 0; n < 500; ++n)
    world.define("v" + std::to_string(n), "wh1");
  world.run(100ms);
  world.define("v500", "wh1");
  world.run(4s);
  CHECK(world.saved_record("wh1").copies.names->size() == 500);
  world.run(2s);
  CHECK(world.saved_record("wh1").copies.names->size() == 501);
  world.check_replays();
}

TEST_CASE("manual: Redis was away: the maintenance of a host that never slept is saved again") {
  World world = quiet_world(1);
  world.give(input::MaintenanceAsked{{"wh1"}, true});
  world.run(1s);
  const auto before = world.effects<effect::SaveRecord>("wh1").size();
  world.give(input::Leading{2});
  world.run(100ms);
  CHECK(world.effects<effect::SaveRecord>("wh1").size() > before);
  CHECK(world.saved_record("wh1").record.in_maintenance());
}

TEST_CASE("manual: a host in maintenance is removed from conf.yaml: its VMs still leave") {
  World world = with_active_vm();  // on s1, the last host
  Settings settings = world.settings();
  settings.hosts.pop_back();
  world.give(input::MaintenanceAsked{{"s1"}, true});
  world.set(settings);
  world.load("a", 600);
  CHECK(world.run_until([&] { return world.parked("a"); }, 2min));
}

TEST_CASE(
    "manual: a VM is saved on its target before nemuri ends the migration: the host stays up") {
  World world = world_of_people();
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.migrating("a"); }));
  world.give(input::DomainEvent{{{"s1"}, vm_id("a"), ports::DomainEvent::saved}});
  world.run(100ms);
  CHECK(world.seen("s1").actor.power().inhibited().value().clears_at > world.now() + 9min);
}

}  // namespace people
