// A dry run only watches. tests/sim/shadow_test.cpp checks what it says that nemuri would do.
#include <doctest/doctest.h>

#include "actors/reconciler/reconciler.h"
#include "tests/actors/pools.h"

using namespace actors;

namespace {

Settings dry(Settings settings) {
  settings.dry_run = true;
  return settings;
}

}  // namespace

TEST_CASE("reconciler: dry run: an empty host stays awake") {
  World world{dry(pool_of(1, 1))};
  world.add("a", "wh1", 100);
  world.run(60s);
  CHECK(world.commands("s1").empty());
  CHECK(world.state("s1") == HostState::awake);
  world.check_replays();
}

TEST_CASE("reconciler: dry run: an overload moves no VM and wakes no host") {
  World world{dry(pool_of(1, 1))};
  world.hardware("s1").asleep = true;
  world.add("a", "wh1", 900);
  world.run(60s);
  CHECK(world.count("a", ReasonCode::host_overloaded) == 0);
  CHECK(world.migrations().empty());
  CHECK(world.wakes("s1") == 0);
  world.check_replays();
}
