// The limit of parallel migrations (`migration.max_parallel`).
#include <doctest/doctest.h>

#include "tests/actors/pools.h"

using namespace actors;

namespace {

/// Each of `count` VMs is told to move to a host of its own. They come from `sources` hosts.
World all_move(int count, int sources, std::optional<std::int64_t> limit) {
  Settings settings = by_postcopy(pool_of(sources + count, 0));
  settings.migration.max_parallel = limit;
  settings.migration.status_timeout = 1s;
  settings.ticket_timeout = 3s;
  settings.window = 2s;
  for (HostConfig& host : settings.hosts)
    host.may_sleep = false;
  World world{settings, 8s};
  const auto host = [](int place) { return "wh" + std::to_string(place + 1); };
  for (int vm = 0; vm < count; ++vm)
    world.add("v" + std::to_string(vm), host(vm % sources), 50, 1);
  world.run(5s);
  for (int vm = 0; vm < count; ++vm) {
    world.give(input::MoveAsked{vm_id("v" + std::to_string(vm)), {host(sources + vm)}});
    world.run(50ms);
  }
  world.run(500ms);
  return world;
}

}  // namespace

TEST_CASE("migration queue: VMs wait in order, for longer than a ticket lasts, and none fails") {
  World world = all_move(3, 3, 1);
  CHECK(world.migrations().size() == 1);
  CHECK(world.count("v2", ReasonCode::no_slot) == 1);
  REQUIRE(world.run_until([&] { return world.place("v2") == "wh6"; }, 1min));
  REQUIRE(world.migrations().size() == 3);
  CHECK(world.migrations()[1].call.vm == vm_id("v1"));
  world.check_replays();
}

TEST_CASE("migration queue: the default grows with the pool, and copies take turns on a link") {
  CHECK(all_move(10, 10, std::nullopt).migrations().size() == 10);
  CHECK(all_move(18, 18, std::nullopt).migrations().size() == 18);
  CHECK(all_move(9, 5, std::nullopt).migrations().size() == 5);
}

TEST_CASE("migration queue: a broken postcopy is resumed while all slots are taken") {
  World world = all_move(3, 3, 1);
  world.break_postcopy("v0");
  world.mend("wh1", FaultKind::postcopy_broken);
  REQUIRE(world.run_until([&] { return !world.effects<effect::ResumePostcopy>().empty(); }, 1min));
  CHECK(world.vm_state("v1") == VmState::moving);
  CHECK(world.run_until([&] { return world.place("v0") == "wh4"; }, 1min));
}

TEST_CASE("migration queue: a VM gives its ticket back after ten minutes") {
  World world = all_move(2, 2, 1);
  world.pause();
  world.run(9min);
  CHECK(world.vm_state("v1") == VmState::waiting);
  world.run(1min);
  CHECK(world.count("v1", ReasonCode::slot_timed_out) == 1);
  CHECK(world.seen("wh4").admission.tickets_out() == 0);
}

TEST_CASE("migrate: the target has begun to answer in the turn before the command") {
  World world = all_move(1, 1, 1);
  REQUIRE(world.run_until([&] { return world.place("v0") == "wh2" && world.parked("v0"); }));
  world.fail("wh1", FaultKind::agent_silent);
  REQUIRE(world.run_until([&] { return world.state("wh1") == HostState::unreachable; }));
  world.run(1s);
  const auto reconciler = Reconciler::restore(world.reconciler().snapshot()).value();
  const Host& host = reconciler->pool().hosts.at({"wh1"});
  const ports::HostSample sample{.boot = host.actor.boot(),
                                 .revision = host.load.revision(),
                                 .t = 1'000h,
                                 .dt = 1s,
                                 .use = {{1}, {1}}};
  reconciler->turn(world.now(), {input::Stats{.host = host.name(), .samples = {sample}}});
  REQUIRE(host.actor.state() == HostState::awake);
  reconciler->turn(world.now(), {input::MoveAsked{vm_id("v0"), host.name()}});
  CHECK(reconciler->pool().vms.at(vm_id("v0")).actor.state() == VmState::waiting);
}
