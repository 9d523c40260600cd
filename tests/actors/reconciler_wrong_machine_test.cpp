// What a host reports is outdated, or comes from another machine.
#include "tests/actors/people.h"

namespace people {

TEST_CASE("inspection: a host shows CPUs of VMs that nobody has: not kept") {
  World world = quiet_world(1);
  world.run(1s);
  ports::Inspection inspection;
  inspection.cpus.push_back({.id = {"c1"}, .xml = "<cpu/>"});
  world.give(input::Inspected{{"wh1"}, inspection});
  world.run(1s);
  CHECK(world.pool().cpus.empty());
}

TEST_CASE("manual: a host claims the boot of one that sleeps: the sleeping one keeps it") {
  World world = world_of_people();
  world.give(input::HostWanted{{"s1"}});
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }));
  world.give(input::HostReleased{{"s1"}});
  REQUIRE(world.run_until([&] { return asleep(world); }));
  ports::HostInfo claim = *world.seen("wh1").actor.info();
  claim.boot = world.seen("s1").actor.info()->boot;
  world.give(input::InfoRead{{"wh1"}, claim});
  world.run(100ms);
  CHECK(world.count("wh1", ReasonCode::same_machine) == 1);
}

TEST_CASE("manual: an agent has the name of another host for a while: both hosts are used again") {
  World world = quiet_world(1, 2);
  world.come_up("wh2");
  world.add("c", "wh2", 100);
  REQUIRE(world.run_until([&] { return world.parked("c"); }));
  world.fail("wh1", FaultKind::agent_renamed);
  world.run(3min);
  CHECK(world.count("wh2", ReasonCode::same_machine) >= 1);
  CHECK(world.migrations().empty());
  world.mend("wh1", FaultKind::agent_renamed);
  world.run(2min);
  world.stop("c");
  world.run(1s);
  CHECK(world.vm_state("c") == VmState::gone);
  CHECK(world.state("wh1") == HostState::awake);
}

TEST_CASE("manual: an agent had the name of a sleeping host that Redis forgot: no deadlock") {
  World world = world_of_people();
  REQUIRE(world.run_until([&] { return asleep(world); }));
  world.host("s1").tells_power = false;
  world.fail("wh1", FaultKind::link_lost);
  world.fail("wh1", FaultKind::agent_renamed);
  world.fail("", FaultKind::redis_emptied);
  world.run_without_controller(10s);
  world.mend("", FaultKind::redis_emptied);
  world.run(20s);
  REQUIRE(world.state("s1") == HostState::unreachable);
  REQUIRE(world.seen("s1").actor.info().value().boot.text.ends_with("wh1"));
  world.mend("wh1", FaultKind::agent_renamed);
  world.run(20s);
  world.mend("wh1", FaultKind::link_lost);
  CHECK(world.run_until([&] { return world.state("wh1") == HostState::awake; }));
  CHECK_FALSE(world.seen("s1").actor.info());
}

TEST_CASE("manual: a host boots with the name of a sleeping one: it is used again afterwards") {
  World world = world_of_people();
  world.give(input::HostWanted{{"s1"}});
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }));
  world.give(input::HostReleased{{"s1"}});
  REQUIRE(world.run_until([&] { return asleep(world); }));
  world.run(1min);
  ports::HostInfo next_boot = *world.seen("wh1").actor.info();
  next_boot.boot = {"the next boot of wh1"};
  world.give(input::InfoRead{{"s1"}, next_boot});
  world.run(100ms);
  CHECK(world.count("s1", ReasonCode::same_machine) == 1);
  world.give(input::InfoRead{{"wh1"}, next_boot});
  world.run(100ms);
  CHECK(world.count("wh1", ReasonCode::same_machine) == 0);
  CHECK(world.seen("wh1").actor.record().boot() == next_boot.boot);
}

TEST_CASE("manual: a host whose info names the boot of another host does not count as connected") {
  World world = quiet_world(1);
  ports::HostInfo claim = *world.seen("wh1").actor.info();
  claim.boot = world.seen("s1").actor.info()->boot;
  world.give(input::InfoRead{{"wh1"}, claim});
  world.run(4s);
  CHECK(world.state("wh1") == HostState::unreachable);
  CHECK(world.run_until([&] { return world.state("wh1") == HostState::awake; }, 5s));
}

TEST_CASE("manual: outdated info has too few cores for the samples: it is read again") {
  World world{pool_of(1, 0)};
  world.hardware("wh1").cores = 4;
  world.hardware("wh1").capacity = {4'000};
  world.add("a", "wh1", 900);
  world.add("b", "wh1", 900);
  REQUIRE(world.run_until([&] { return world.parked("a") && world.parked("b"); }));
  ports::HostInfo old = *world.seen("wh1").actor.info();
  old.cores = 1;
  old.revision = 0;
  world.give(input::InfoRead{{"wh1"}, old});
  world.run(30s);
  CHECK(world.seen("wh1").actor.info()->cores == 4);
  CHECK(world.state("wh1") == HostState::awake);
}

TEST_CASE("manual: a libvirt_uri leads out of the pool: the VMs of this host do not count as off") {
  World world = quiet_world(1);
  world.give(input::Connected{{"wh1"}, {}, "a machine outside of the pool"});
  world.run(5s);
  CHECK(world.parked("a"));
  CHECK(world.state("wh1") == HostState::unreachable);
  CHECK(world.count("wh1", ReasonCode::other_machine) >= 1);
  CHECK(world.count("wh1", ReasonCode::no_libvirt) == 0);
  CHECK(world.run_until([&] { return world.state("wh1") == HostState::awake; }, 10s));
}

TEST_CASE("manual: the list of a wrong machine does not replace what is known of a host") {
  World world = quiet_world(1);
  world.shut_off("a");
  world.run(1s);
  world.give(input::Connected{{"wh1"}, {}, "a machine outside of the pool"});
  world.run(1s);
  CHECK(world.copy("a", "wh1").is_shut_off());
}

TEST_CASE("manual: another agent said goodbye under the name of a host: its samples correct this") {
  World world = world_of_people();
  world.give(input::HostWanted{{"s1"}});
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }));
  ports::HostInfo goodbye = *world.seen("s1").actor.info();
  goodbye.state = ports::AgentState::down;
  world.give(input::InfoRead{{"s1"}, goodbye});
  world.run(30s);
  CHECK(world.state("s1") == HostState::awake);
}

TEST_CASE(
    "manual: an agent on another machine sends info while the host is connected: left alone") {
  World world = quiet_world(1);
  ports::HostInfo copy = *world.seen("wh1").actor.info();
  copy.facts->machine = "a machine with a copy of agent.ini";
  world.give(input::InfoRead{{"wh1"}, copy});
  world.run(1s);
  CHECK(world.count("wh1", ReasonCode::other_machine) == 1);
  CHECK(world.run_until([&] { return world.seen("wh1").actor.connected(); }, 15s));
}

}  // namespace people
