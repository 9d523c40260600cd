// A postcopy breaks, and a second fault comes while nemuri repairs it.
#include "tests/actors/pools.h"

using namespace actors;
using enum ReasonCode;
using ports::DomainAct;
using ports::DomainState;

namespace {

DomainState state_on(const World& world, World::Name host) {
  return world.sim().look(world.host_at(host), world.vm_at("a")).state;
}

/// `a` is in a postcopy from wh1 to s1, and runs on s1 already.
World in_postcopy(OnLost on_lost = OnLost::leave) {
  Settings settings = by_postcopy(pool_of(1, 1));
  settings.migration.on_lost = on_lost;
  World world = quiet_world(settings, 20s);
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return state_on(world, "s1") == DomainState::running_postcopy; }));
  return world;
}

bool has_alert(const World& world, AlertKind kind) {
  return std::ranges::count(world.reconciler().alerts().open(), kind, &Alert::kind) > 0;
}

bool is_told_to_close(const World& world, World::Name host) {
  return std::ranges::any_of(world.commands(host), [](const effect::SendCommand& sent) {
    return sent.command.kind == ports::CommandKind::end_incoming;
  });
}

}  // namespace

TEST_CASE("second fault: the source crashes just before the target closes the connection") {
  World world = in_postcopy();
  world.fail("s1", FaultKind::half_open);
  world.fail("wh1", FaultKind::postcopy_broken);
  REQUIRE(world.run_until([&] { return is_told_to_close(world, "s1"); }));
  world.fail("wh1", FaultKind::host_crash);
  REQUIRE(state_on(world, "s1") == DomainState::running_postcopy);
  REQUIRE(world.run_until(
      [&] { return state_on(world, "s1") == DomainState::running_postcopy_failed; }));
  REQUIRE(world.migrating("a"));  // s1 has not noticed the crash yet

  world.mend("wh1", FaultKind::host_crash);
  CHECK(world.run_until([&] { return has_alert(world, AlertKind::lost); }));
  CHECK(world.run_until([&] { return !world.migrating("a"); }));
  CHECK(world.pool().migrations.empty());
}

TEST_CASE("second fault: a resume succeeds, but the target does not answer: the VM is not lost") {
  World world = in_postcopy(OnLost::restart);
  world.fail("wh1", FaultKind::postcopy_broken);
  world.mend("wh1", FaultKind::postcopy_broken);
  REQUIRE(world.run_until([&] { return !world.effects<effect::ResumePostcopy>().empty(); }));
  world.cut_off("s1");
  REQUIRE(world.run_until([&] { return !world.migrating("a"); }));
  REQUIRE(world.place("a") == "s1");
  world.run(2 * world.settings().migration.resume_timeout);
  REQUIRE(world.vm_state("a") == VmState::stranded);

  CHECK(world.count("m1", resume_stuck) == 1);
  CHECK_FALSE(has_alert(world, AlertKind::lost));
  for (const Change& change : world.changes())
    CHECK(!to_text(change.reason).contains("destroy"));
  world.cut_off("s1", false);
  CHECK(world.run_until([&] { return world.out("a"); }));
  CHECK(world.acts(DomainAct::destroy) == 0);
  CHECK(world.effects<effect::RestartVm>().empty());
}

// Without its record, nemuri cannot know that the two parts belong to one migration.
TEST_CASE("second fault: Redis forgets the migration: the next controller asks the operator") {
  World world = in_postcopy();
  world.fail("wh1", FaultKind::postcopy_broken);
  world.run_without_controller(10s);
  world.mend("wh1", FaultKind::postcopy_broken);
  REQUIRE(world.models().store().moves().contains(vm_id("a")));
  world.fail("", FaultKind::redis_emptied);
  world.mend("", FaultKind::redis_emptied);
  REQUIRE(world.models().store().moves().empty());
  REQUIRE(state_on(world, "wh1") == DomainState::paused_postcopy_failed);
  REQUIRE(state_on(world, "s1") == DomainState::running_postcopy_failed);

  SUBCASE("both hosts answer") {}
  SUBCASE("the target answers only after the source's part was reported as alone") {
    world.fail("s1", FaultKind::link_lost);
    REQUIRE(world.run_until([&] { return world.count("a", other_end_missing) == 1; }));
    world.mend("s1", FaultKind::link_lost);
  }
  world.run(10min);
  CHECK(world.count("a", broken_by_owner) == 1);
  CHECK(has_alert(world, AlertKind::stranded));
  CHECK(world.effects<effect::ResumePostcopy>().empty());
  CHECK(world.acts(DomainAct::destroy) == 0);

  world.models().hands().repair(world.vm_at("a"));
  CHECK(world.run_until([&] { return world.out("a") && !has_alert(world, AlertKind::stranded); }));
}
