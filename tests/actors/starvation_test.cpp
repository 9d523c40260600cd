// A VM that has its ticket must not wait without end, neither for a slot nor for balloons.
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

/// wh1 has 15.25 GiB for VMs, and its guest of 12 GiB needs little. That guest ignores its balloon,
/// which nemuri learns only when it asks for the memory.
World with_stubborn_guest() {
  Settings settings = pool_of(1, 1);
  settings.reclaim = true;
  settings.migration.mode = ports::MigrationMode::precopy;
  for (HostConfig& host : settings.hosts)
    host.may_sleep = false;
  World world{settings};
  world.hardware("wh1").memory = {16'128 << 10};
  world.add("stubborn", "wh1", 50, 12);
  world.vm("stubborn").labels = {"hosts=wh1"};
  drivers::sim::VmModel model = world.sim().vms()[world.vm_at("stubborn")].model;
  model.balloon = drivers::sim::BalloonModel::ignores;
  world.sim().remodel(world.vm_at("stubborn"), model);
  return world;
}

bool is_reclaimable(const World& world, World::Name vm) {
  const auto found = world.pool().vms.find(vm_id(vm));
  return found != world.pool().vms.end() && found->second.reclaimable > Kib{};
}

void ask_move_and_await_balloons(World& world, World::Name vm) {
  world.give(input::MoveAsked{vm_id(vm), {"wh1"}});
  REQUIRE(world.run_until([&] { return world.count(vm, awaits_balloons) > 0; }, 10s));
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

// The reservations take 15 GiB. That is within the host's limit, but the agent keeps 3 % free.
TEST_CASE("starvation: balloons cannot make room for a VM: its move is called off") {
  World world = with_stubborn_guest();
  world.add("a", "s1", 50, 6);
  REQUIRE(world.run_until(
      [&] { return is_reclaimable(world, "stubborn") && is_reclaimable(world, "a"); }));
  REQUIRE(world.pool().memory_of(vm_id("a")) == Kib{3 << 20});
  ask_move_and_await_balloons(world, "a");

  REQUIRE(world.run_until([&] { return !is_reclaimable(world, "stubborn"); }));
  CHECK(world.run_until([&] { return world.count("a", balloons_failed) == 1; }, 5s));
  CHECK(world.seen("wh1").admission.tickets_out() == 0);
  CHECK(world.migrations().empty());
}

TEST_CASE("starvation: balloons cannot make room for two VMs: one stays, and the other moves") {
  World world = with_stubborn_guest();
  for (const char* vm : {"a", "b"}) {
    world.add(vm, "s1", 50, 3);
    world.vm(vm).labels = {"reclaim=no"};
  }
  REQUIRE(world.run_until([&] { return is_reclaimable(world, "stubborn"); }));
  world.give(input::MoveAsked{vm_id("a"), {"wh1"}});
  ask_move_and_await_balloons(world, "b");
  REQUIRE(world.seen("wh1").admission.tickets_out() == 2);

  REQUIRE(world.run_until([&] { return !is_reclaimable(world, "stubborn"); }));
  const auto called_off = [&] {
    return world.count("a", balloons_failed) + world.count("b", balloons_failed);
  };
  CHECK(world.run_until([&] { return called_off() == 1; }, 5s));
  CHECK(world.run_until([&] { return world.parked("a") != world.parked("b"); }, 1min));
}
