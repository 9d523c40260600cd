// nemuri has missed where a VM ran last, and two hosts define the VM. The older definition may name
// old disks, so `nemuri start` must not use it (design.md §8, rule 8).
#include "tests/actors/pools.h"
#include "tests/actors/requests.h"

using namespace actors;
using ports::DomainState;
using ports::ShutoffReason;

namespace {

/// `a` runs on wh1. Both hosts stay awake, and the policy moves no VM that a person has placed.
World two_hosts(OnLost on_lost = OnLost::leave) {
  Settings settings = by_postcopy(pool_of(1, 1));
  settings.migration.on_lost = on_lost;
  settings.hold_manual = 1h;
  for (HostConfig& host : settings.hosts)
    host.may_sleep = false;
  World world{settings, 20s};
  world.add("a", "wh1");
  REQUIRE(world.run_until([&] { return world.parked("a"); }));
  return world;
}

void begin_postcopy(World& world) {
  world.give(input::MoveAsked{vm_id("a"), {"s1"}});
  REQUIRE(world.run_until([&] {
    return world.sim().look(world.host_at("s1"), world.vm_at("a")).state ==
           DomainState::running_postcopy;
  }));
}

void end_on(World& world, World::Name host, ShutoffReason how = ShutoffReason::shut_down) {
  world.models().hands().end(world.vm_at("a"), world.host_at(host), how);
}

/// The owner starts `a` from the definition that the host has, and shuts it down again.
void run_briefly_on(World& world, World::Name host) {
  world.sim().wish(world.vm_at("a"), drivers::sim::Wish::runs);
  world.sim().begin(world.host_at(host), world.vm_at("a"));
  end_on(world, host);
}

void crash(World& world, World::Name host) {
  world.fail(host, FaultKind::host_crash);
  world.mend(host, FaultKind::host_crash);
}

bool is_outdated(const World& world, World::Name host) {
  return world.sim().hosts()[world.host_at(host)].defined.at(world.vm_at("a")).outdated;
}

/// Lets the controller see both hosts at rest. Then `nemuri start` must leave the choice to the
/// operator.
void check_start_is_refused(World& world, World::Name outdated, World::Name current) {
  REQUIRE(world.run_until([&] {
    return world.state(outdated) == HostState::awake && world.state(current) == HostState::awake &&
           world.vm_state("a") == VmState::gone && world.copy("a", outdated).is_shut_off() &&
           world.copy("a", current).is_shut_off();
  }));
  world.run(1min);
  REQUIRE(is_outdated(world, outdated));
  REQUIRE_FALSE(is_outdated(world, current));

  const auto decision = requests::decide(world, api::Start{{}, "a"});
  REQUIRE_FALSE(decision.ok());
  CHECK(decision.error().detail.ends_with("type `nemuri recover a`"));
  CHECK(world.place("a").empty());
}

}  // namespace

TEST_CASE("missed run: shut down on its target, then run on its source: no start from the target") {
  World world = two_hosts();
  world.define("a", "s1");
  begin_postcopy(world);
  world.fail("wh1", FaultKind::link_lost);
  end_on(world, "s1");
  world.run(10s);
  REQUIRE(world.pool().migration_of(vm_id("a")) != nullptr);

  end_on(world, "wh1", ShutoffReason::destroyed);  // the incomplete copy
  run_briefly_on(world, "wh1");
  world.mend("wh1", FaultKind::link_lost);
  check_start_is_refused(world, "s1", "wh1");
}

TEST_CASE("missed run: it ran from its old definition unseen: no start from the other one") {
  World world = two_hosts();
  world.define("a", "s1");
  REQUIRE(world.run_until([&] { return world.copy("a", "s1").is_shut_off(); }));
  end_on(world, "wh1");
  REQUIRE(world.run_until([&] { return world.vm_state("a") == VmState::gone; }));
  REQUIRE(world.copy("a", "s1").is_old());

  SUBCASE("no controller runs") {
    world.run_without_controller(1s);
    run_briefly_on(world, "s1");
  }
  SUBCASE("its host is cut off") {
    world.cut_off("s1");
    REQUIRE(world.run_until([&] { return !world.seen("s1").actor.connected(); }));
    run_briefly_on(world, "s1");
    world.cut_off("s1", false);
  }
  check_start_is_refused(world, "wh1", "s1");
}

TEST_CASE("missed run: it left a host that crashed, and ended elsewhere: no start from that host") {
  World world = two_hosts();
  world.cut_off("wh1");
  world.cut_off("s1");
  world.models().migrator().begin(
      world.vm_at("a"), world.host_at("wh1"), world.host_at("s1"), {ports::MigrationMode::precopy},
      [](const auto&) {}, /*bare=*/true);
  REQUIRE(world.run_until([&] { return !world.migrating("a"); }));
  world.define("a", "s1");
  end_on(world, "s1");
  crash(world, "wh1");

  world.cut_off("s1", false);
  REQUIRE(world.run_until([&] { return world.copy("a", "s1").is_shut_off(); }));
  REQUIRE(world.pool().inventory.at(vm_id("a")).home == HostId{"wh1"});
  world.cut_off("wh1", false);
  check_start_is_refused(world, "wh1", "s1");
}

TEST_CASE("missed run: it ran on its target, and its restart fails: no start from the source") {
  World world = two_hosts(OnLost::restart);
  begin_postcopy(world);
  world.run(1s);
  world.cut_off("s1");
  world.fail("wh1", FaultKind::libvirtd_killed);  // so the definition stays on wh1
  REQUIRE(world.run_until([&] { return !world.migrating("a"); }));
  REQUIRE(world.place("a") == "s1");
  crash(world, "s1");
  crash(world, "wh1");                       // its libvirt forgets that the migration was complete
  world.fail("", FaultKind::redis_emptied);  // a restart needs the saved definition
  world.mend("", FaultKind::redis_emptied);

  world.cut_off("s1", false);
  world.mend("wh1", FaultKind::libvirtd_killed);
  REQUIRE(world.run_until([&] { return world.count("m1", ReasonCode::lost) == 1; }));
  REQUIRE(world.count("m1", ReasonCode::lost_restarting) == 1);
  check_start_is_refused(world, "wh1", "s1");
}

TEST_CASE("missed run: its host crashed and now sleeps: the next controller knows the definition") {
  World world = quiet_world(1);
  world.shut_off("a");
  REQUIRE(world.run_until([&] { return world.vm_state("a") == VmState::gone; }));
  world.run_without_controller(1s);
  world.sim().resume(world.host_at("s1"));
  world.run_without_controller(1min);
  world.add("a", "s1");
  crash(world, "s1");
  REQUIRE(world.run_until([&] { return world.copy("a", "s1").is_shut_off(); }));
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::asleep; }));

  world.run_without_controller(1s);
  world.run(1min);
  REQUIRE_FALSE(world.up("s1"));
  REQUIRE(is_outdated(world, "wh1"));
  CHECK(world.copy("a", "s1").is_shut_off());
  const auto decision = requests::decide(world, api::Start{{}, "a"});
  REQUIRE_FALSE(decision.ok());
  CHECK(decision.error().detail.ends_with("type `nemuri recover a`"));
}

TEST_CASE(
    "missed run: a host shows a new definition, and falls silent: the next controller knows") {
  World world = two_hosts();
  end_on(world, "wh1");
  REQUIRE(world.run_until([&] { return world.vm_state("a") == VmState::gone; }));
  world.define("a", "s1");
  REQUIRE(world.run_until([&] { return world.copy("a", "s1").is_shut_off(); }));
  world.run(1s);
  world.cut_off("s1");

  world.run_without_controller(1s);
  world.run(1min);
  REQUIRE_FALSE(world.seen("s1").actor.connected());
  CHECK(world.copy("a", "s1").is_shut_off());
}
