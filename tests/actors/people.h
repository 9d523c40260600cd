// Small pools on which people work by hand.
#pragma once

#include <nlohmann/json.hpp>

#include "actors/ports/json.h"
#include "actors/views/status.h"
#include "tests/actors/pools.h"

namespace people {

using namespace actors;

/// s1 sleeps. If a person uses it, it stays awake for `after_hand`.
inline World world_of_people(Duration after_hand = 10min) {
  World world = quiet_world(1);
  Settings settings = world.settings();
  settings.hold_manual = settings.power.after_hand = after_hand;
  world.set(settings);
  return world;
}

/// `a` runs on s1, and `b` on wh1.
inline World with_active_vm(Duration after_hand = 10min) {
  World world = world_of_people(after_hand);
  make_active(world);
  return world;
}

inline bool asleep(const World& world) {
  return world.state("s1") == HostState::asleep;
}

/// `a` is off, and libvirt on s1 has saved memory of it.
inline input::LookDone memory_on_s1(ports::Ending ending) {
  return {{"s1"},
          vm_id("a"),
          {{.vm = vm_id("a"),
            .state = ports::DomainState::shut_off,
            .ending = ending,
            .has_memory = true,
            .name = "a"}}};
}

inline Json status(const World& world) {
  return status_of(world.now(), world.director());
}

inline Json waits(const World& world) {
  const Json all = status(world);
  for (const Json& host : all["hosts"])
    if (host["name"] == "s1") return host.value("waits", Json{});
  return {};
}

}  // namespace people
