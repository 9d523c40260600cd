// The pools of these tests: hosts of one core each, as the paper's figures want them.
#pragma once

#include "tests/actors/fixture.h"

inline actors::Settings pool_of(int warehouses, int servers) {
  actors::Settings out;
  out.power.wake_test = actors::WakeTestMode::off;
  out.hold_manual = out.power.manual_grace = {};  // tests are people, too, and don't wait
  for (int i = 1; i <= warehouses; ++i)
    out.hosts.push_back({.name = {"wh" + std::to_string(i)}, .role = actors::Role::warehouse});
  for (int i = 1; i <= servers; ++i)
    out.hosts.push_back({.name = {"s" + std::to_string(i)}, .role = actors::Role::server});
  return out;
}

/// wh1 with two VMs, `a` and `b`, that use little; its server nodes have gone to sleep.
inline World quiet_world(int servers = 2, int warehouses = 1, actors::Duration copy_takes = 2s) {
  World world{pool_of(warehouses, servers), copy_takes};
  world.add("a", "wh1", 100);
  world.add("b", "wh1", 80);
  REQUIRE(world.run_until(
      [&] {
        return world.parked("a") && world.parked("b") && !world.up("s1") &&
               world.state("s" + std::to_string(servers)) == actors::HostState::asleep;
      },
      60s));
  return world;
}

/// Makes `a` busy, and waits until it runs on a server node.
inline void make_active(World& world) {
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.active("a"); }));
}
