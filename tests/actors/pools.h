// The pools of these tests: hosts of one core each, as the paper's figures want them.
#pragma once

#include "tests/actors/fixture.h"

/// VMs begin on the hosts wh1, wh2, ..., and return there, because s1, s2, ... use more power.
inline actors::Settings pool_of(int warehouses, int servers) {
  actors::Settings out;
  out.power.wake_test = actors::WakeTestMode::off;
  out.hold_manual = out.power.manual_grace = {};  // tests are people, too, and don't wait
  for (int i = 1; i <= warehouses; ++i)
    out.hosts.push_back({.name = {"wh" + std::to_string(i)}, .watts = {50'000, 200'000}});
  for (int i = 1; i <= servers; ++i)
    out.hosts.push_back({.name = {"s" + std::to_string(i)}});
  return out;
}

/// The same with the paper's policy and roles.
inline actors::Settings paper_pool_of(int warehouses, int servers) {
  actors::Settings out = pool_of(warehouses, servers);
  out.policy = "paper2011";
  for (actors::HostConfig& host : out.hosts)
    if (host.name.text.starts_with("wh")) host.role = actors::Role::warehouse;
  return out;
}

/// The same pool, but each migration switches at once.
inline actors::Settings by_postcopy(actors::Settings settings) {
  settings.migration.mode = actors::ports::MigrationMode::postcopy;
  return settings;
}

/// Adds `a` and the small `b`. `pack` would end an overload by moving `b`, so a label keeps it
/// here.
inline void add_pair(World& world, std::int64_t mcores_of_a = 100, World::Name host = "wh1") {
  world.add("a", host, mcores_of_a);
  world.add("b", host, 80);
  if (world.settings().policy == "pack") world.vm("b").labels = {"hosts=" + host};
}

/// wh1 with two VMs, `a` and `b`, that use little; the other hosts have gone to sleep.
inline World quiet_world(const actors::Settings& settings, actors::Duration copy_takes = 2s) {
  World world{settings, copy_takes};
  add_pair(world);
  REQUIRE(world.run_until(
      [&] {
        return world.parked("a") && world.parked("b") && !world.up("s1") &&
               world.state(settings.hosts.back().name.text) == actors::HostState::asleep;
      },
      60s));
  return world;
}
inline World quiet_world(int servers = 2, int warehouses = 1, actors::Duration copy_takes = 2s) {
  return quiet_world(pool_of(warehouses, servers), copy_takes);
}
inline World paper_world(int servers = 2, int warehouses = 1, actors::Duration copy_takes = 2s) {
  return quiet_world(paper_pool_of(warehouses, servers), copy_takes);
}

/// Makes `a` busy, and waits until it runs on another host.
inline void make_active(World& world) {
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.active("a"); }));
}
