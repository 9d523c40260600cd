// An agent with a wrong `host` reports under the name of a server that is off. nemuri must not
// conclude that a person has switched the server off, because it would never wake it again.
#include "tests/actors/pools.h"

using namespace actors;

namespace {

/// nemuri has powered s1 off. The agent of wh1 reports as s1, and Redis has lost the records that
/// would expose it. A new controller has taken those samples, and has not read the BMC of s1 yet.
World deceived_world() {
  Settings settings = pool_of(1, 1);
  settings.hosts[0].may_sleep = false;
  settings.hosts[1].wake_methods = {"ipmi"};
  settings.hosts[1].reads_power = true;
  World world{settings};
  world.hardware("wh1").s3 = world.hardware("s1").s3 = false;
  add_pair(world);
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::asleep; }));

  world.run_without_controller(1s);
  world.fail("wh1", FaultKind::agent_renamed);
  world.fail("", FaultKind::redis_emptied);
  world.mend("", FaultKind::redis_emptied);
  REQUIRE(world.run_until([&] { return world.seen("s1").actor.power().heard_once(); }));
  REQUIRE(world.seen("s1").actor.info().value().facts.value().machine == "wh1");
  REQUIRE(world.state("s1") == HostState::unreachable);
  REQUIRE_FALSE(world.up("s1"));
  return world;
}

void run_until_bmc_is_read(World& world) {
  REQUIRE(world.run_until([&] { return world.state("s1") != HostState::unreachable; }));
}

bool has_recent_sample(const World& world) {
  const Duration age = world.now() - world.seen("s1").load.sampled_at().value();
  return age < world.settings().power.unreachable_after;
}

void check_s1_is_used_again(World& world) {
  world.load("a", 900);
  CHECK(world.run_until([&] { return world.place("a") == "s1"; }, 30min));
  CHECK(world.count("s1", ReasonCode::went_off) == 0);
  CHECK(world.count("s1", ReasonCode::went_off_in_use) == 0);
}

}  // namespace

TEST_CASE("misnamed agent: it reports while the BMC says off: the host can still be woken") {
  World world = deceived_world();
  run_until_bmc_is_read(world);
  REQUIRE(has_recent_sample(world));

  world.mend("wh1", FaultKind::agent_renamed);
  check_s1_is_used_again(world);
}

TEST_CASE("misnamed agent: it falls silent, then the BMC says off: the host can still be woken") {
  World world = deceived_world();
  world.mend("wh1", FaultKind::agent_renamed);
  run_until_bmc_is_read(world);
  REQUIRE_FALSE(has_recent_sample(world));

  check_s1_is_used_again(world);
}
