// Small pools on which people work by hand.
#pragma once

#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "actors/views/status.h"
#include "tests/actors/pools.h"

namespace people {

using namespace actors;

/// s1 sleeps. If a person uses it, it stays awake for `manual_grace`.
inline World world_of_people(Duration manual_grace = 10min) {
  World world = quiet_world(1);
  Settings settings = world.settings();
  settings.hold_manual = settings.power.manual_grace = manual_grace;
  world.set(settings);
  return world;
}

/// `a` runs on s1, and `b` on wh1.
inline World with_active_vm(Duration manual_grace = 10min) {
  World world = world_of_people(manual_grace);
  make_active(world);
  return world;
}

inline bool asleep(const World& world) {
  return world.state("s1") == HostState::asleep;
}

/// `a` is off, and libvirt on s1 has saved memory of it.
inline input::StatusRead memory_on_s1(ports::ShutoffReason ending) {
  return {{"s1"},
          vm_id("a"),
          {{.vm = vm_id("a"),
            .state = ports::DomainState::shut_off,
            .shutoff = ending,
            .has_memory = true,
            .name = "a"}}};
}

inline Json status(const World& world) {
  return to_json(status_of(world.now(), world.reconciler()));
}

inline Json waits(const World& world) {
  const Json all = status(world);
  for (const Json& host : all["hosts"])
    if (host["name"] == "s1") return host.value("waits", Json{});
  return {};
}

}  // namespace people
