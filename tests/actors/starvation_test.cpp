// A VM that has its ticket must not wait for a slot without end.
#include "tests/actors/pools.h"

using namespace actors;
using enum ReasonCode;

namespace {

constexpr int kPairs = 12;

std::string numbered(const char* prefix, int number) {
  return prefix + std::to_string(number);
}

/// One migration at a time. The hosts wh1 to wh12 each have the VMs aN and bN, and only aN may
/// leave. s1 to s12 are empty. Only `spare` may sleep.
World one_slot() {
  Settings settings = by_postcopy(pool_of(kPairs, kPairs));
  settings.migration.max_parallel = 1;
  for (HostConfig& host : settings.hosts)
    host.may_sleep = false;
  settings.hosts.push_back({.name = {"spare"}});
  World world{settings, 30s};
  for (int pair = 1; pair <= kPairs; ++pair) {
    const std::string home = numbered("wh", pair);
    world.add(numbered("a", pair), home);
    world.add(numbered("b", pair), home, 200);
    world.vm(numbered("b", pair)).labels = {"hosts=" + home};
  }
  return world;
}

bool has_waiting_overload(const World& world) {
  return std::ranges::any_of(world.pool().vms, [](const auto& vm) {
    return vm.second.actor.state() == VmState::waiting &&
           vm.second.actor.motive() == Motive::overload;
  });
}

}  // namespace

TEST_CASE("starvation: overloads keep the only migration slot busy: a drain still gets its turn") {
  World world = one_slot();
  world.add("drained", "spare");
  world.add("blocker", "s1");
  REQUIRE(world.run_until([&] { return world.out("blocker"); }));
  world.give(input::MoveAsked{vm_id("blocker"), {"s2"}});
  REQUIRE(world.run_until([&] { return world.count("drained", no_slot) > 0; }));
  REQUIRE(world.pool().vms.at(vm_id("drained")).actor.motive() == Motive::drain);

  // One host after the other gets overloaded, so that an overload waits whenever the slot is free.
  for (int pair = 2; pair <= kPairs && !world.migrating("drained"); ++pair) {
    const std::string vm = numbered("a", pair);
    world.load(vm, 900);
    REQUIRE(world.run_until([&] { return world.migrating(vm) || world.migrating("drained"); }));
  }
  REQUIRE(world.place("a2") != "wh2");  // an overload has overtaken the drain
  CHECK(world.migrating("drained"));
  CHECK(has_waiting_overload(world));
}
