// A migration that broke and is not over: its ends are left alone, whatever would be allowed there.
#include <doctest/doctest.h>

#include "tests/actors/pools.h"

using namespace actors;

namespace {

/// Where nothing but the doubt keeps the next VM from a host.
World roomy_world(int warehouses, int servers) {
  Settings settings = paper_pool_of(warehouses, servers);
  settings.tickets = 2;
  settings.vms_per_server_node = 2;
  settings.max_outgoing = 2;
  return World{settings};
}

/// The VM's migration breaks once it runs at its target.
void strand(World& world, const std::string& vm) {
  world.break_postcopy(vm);
  REQUIRE(world.run_until([&] { return world.vm_state(vm) == VmState::stranded; }, 2min));
}

/// The network works again, and an operator resumes the migration.
void heal(World& world, const std::string& vm) {
  world.mend(world.place(vm), FaultKind::postcopy_broken);
  world.models().migrator().resume(world.vm_at(vm), [](const auto& end) { CHECK(end.ok()); });
}

/// `a` is stranded between wh1 and s1, and `b` is too much for wh1.
World stranded_on_its_way_out() {
  World world = roomy_world(1, 2);
  world.add("a", "wh1", 600);
  world.add("b", "wh1", 50);
  REQUIRE(world.run_until([&] { return world.parked("b"); }, 60s));
  world.load("a", 900);
  strand(world, "a");
  world.load("b", 950);
  return world;
}

/// Both of s1 are busy, `a` has a way back.
World two_on_a_server(int warehouses, int servers) {
  World world = roomy_world(warehouses, servers);
  world.hardware("s1").cores = 2;
  world.add("a", "s1", 600);
  world.add("b", "s1", 600);
  if (servers > 1) world.add("c", "s2", 600);
  world.add("d", "wh1", 10);  // so that it is awake
  REQUIRE(world.run_until([&] { return world.active("b"); }, 60s));
  return world;
}

}  // namespace

TEST_CASE("reconciler: a distribution broke: its warehouse sends no other VM away, and says why") {
  World world = stranded_on_its_way_out();
  world.run(2min);
  CHECK(world.pool().overloaded(world.seen("wh1")));
  CHECK(world.migrations().size() == 1);
  CHECK(world.parked("b"));
  CHECK(world.count("wh1", ReasonCode::end_in_doubt) == 1);
  heal(world, "a");
  REQUIRE(world.run_until([&] { return world.active("b"); }));
  world.check_replays();
}

TEST_CASE("reconciler: a distribution broke: no test of its ends, and the reserve is of others") {
  World world = stranded_on_its_way_out();
  Settings settings = world.settings();
  settings.power.reserve = 2;
  world.set(settings);
  world.give(input::WakeTestAsked{{{"s1"}}});
  world.run(1min);
  CHECK(world.count("s1", ReasonCode::wake_test_impossible) == 1);
  CHECK_FALSE(world.seen("s1").reserve);
  CHECK(world.seen("s2").reserve);
  CHECK(world.state("s1") == HostState::awake);
}

TEST_CASE(
    "reconciler: a return broke: its warehouse takes no other VM, and its server loses none") {
  World world = two_on_a_server(1, 2);
  world.load("a", 50);
  strand(world, "a");
  world.load("b", 50);
  world.load("c", 50);
  world.run(2min);
  CHECK(world.seen("wh1").admission.tickets_out() == 1);
  CHECK(world.migrations().size() == 1);
  CHECK(world.count("b", ReasonCode::end_in_doubt) == 1);
  CHECK(world.count("c", ReasonCode::end_in_doubt) == 1);
  heal(world, "a");
  REQUIRE(world.run_until([&] { return world.parked("c"); }));
  CHECK(world.run_until([&] { return world.parked("b"); }));
  world.check_replays();
}

TEST_CASE(
    "reconciler: a return waits for its host as a move of its server breaks: the ticket is back") {
  World world = two_on_a_server(2, 1);
  REQUIRE(world.run_until([&] { return world.state("wh2") == HostState::asleep; }, 60s));
  world.fail("wh2", FaultKind::wake_slow, 85s);
  world.load("a", 50);
  world.break_postcopy("a");
  world.load("d", 800);  // wh1 has no room left
  world.run(15s);
  world.load("b", 50);
  REQUIRE(world.run_until([&] { return world.leaves("b"); }, 30s));
  REQUIRE(world.run_until([&] { return world.state("wh2") == HostState::awake; }, 2min));
  REQUIRE(world.vm_state("a") == VmState::stranded);
  world.run(1min);
  CHECK(world.place("b") == "s1");
  CHECK(world.count("b", ReasonCode::end_in_doubt) > 0);
  CHECK(world.seen("wh2").admission.tickets_out() == 0);
  CHECK(world.migrations().size() == 1);
  world.check_replays();
}
