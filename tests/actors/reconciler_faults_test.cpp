#include <doctest/doctest.h>

#include "actors/reconciler/reconciler.h"
#include "tests/actors/pools.h"
#include "tests/actors/witness.h"

using namespace actors;
using ports::RefusalKind;

namespace {

bool away(const World& world, const std::string& vm) {
  return world.out(vm) || world.active(vm);
}

template <class T>
std::int64_t effects(const Turn& turn) {
  return std::ranges::count_if(turn.effects,
                               [](const Effect& e) { return std::holds_alternative<T>(e); });
}

}  // namespace

TEST_CASE("reconciler: a wake that never comes: the next server node serves, no flood of wakes") {
  World world = quiet_world();
  world.fail("s1", FaultKind::wake_never);
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return away(world, "a"); }));
  CHECK(world.place("a") == "s2");
  CHECK(world.state("s1") == HostState::faulty);
  CHECK(world.wakes("s1") == 18);  // each 10 s for three minutes
  CHECK(world.wakes("s2") == 1);
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::asleep; }));
  world.run(5min);
  CHECK(world.wakes("s1") == 18);  // each 10 s for three minutes
  world.check_replays();
}

TEST_CASE("reconciler: no server node wakes: the VM stays where it is, wakes stay few") {
  World world = quiet_world();
  world.fail("s1", FaultKind::wake_never);
  world.fail("s2", FaultKind::wake_never);
  world.load("a", 900);
  world.run(30min);
  CHECK(world.place("a") == "wh1");
  CHECK(world.count("s1", ReasonCode::wake_timed_out) +
            world.count("s2", ReasonCode::wake_timed_out) <=
        10);
  CHECK(world.wakes("s1") + world.wakes("s2") <= 10 * 18);
  world.mend("s2", FaultKind::wake_never);
  CHECK(world.run_until([&] { return away(world, "a"); }, 60min));
}

TEST_CASE("reconciler: a host that would not sleep: faulty, left alone, used again later") {
  World world{pool_of(1, 1)};
  world.host("s1").refuses = RefusalKind::unable;
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::faulty; }));
  world.run(30s);
  CHECK(world.state("s1") == HostState::faulty);
  world.host("s1").refuses.reset();
  CHECK(world.run_until([&] { return world.state("s1") == HostState::asleep; }));
}

TEST_CASE(
    "reconciler: a host that can't tell whether it is in use: no fault, and it sleeps later") {
  World world{pool_of(1, 1)};
  world.host("s1").refuses = RefusalKind::not_now;
  REQUIRE(world.run_until([&] { return world.count("s1", ReasonCode::suspend_not_now) == 2; }));
  CHECK(world.count("s1", ReasonCode::suspend_refused) == 0);
  world.host("s1").refuses.reset();
  CHECK(world.run_until([&] { return world.state("s1") == HostState::asleep; }));
}

TEST_CASE("reconciler: a goodbye that comes to nothing: the host is used again") {
  World world{pool_of(1, 1)};
  REQUIRE(world.run_until([&] { return world.commands("s1").size() == 2; }));  // suspend and ack
  world.fail("s1", FaultKind::agent_dead);
  world.mend("s1", FaultKind::agent_dead);  // the new process knows of no order
  REQUIRE(world.state("s1") == HostState::suspending);
  world.host("s1").refuses = RefusalKind::in_use;
  CHECK(world.run_until([&] { return world.state("s1") == HostState::awake; }));
}

TEST_CASE("reconciler: a migration refused: it cools down, the others go on") {
  World world = paper_world();
  world.fail("wh1", FaultKind::migration_refused);
  world.load("a", 550);
  world.load("b", 400);
  REQUIRE(world.run_until([&] { return world.count("a", ReasonCode::migration_failed) == 1; }));
  world.mend("wh1", FaultKind::migration_refused);
  REQUIRE(world.run_until([&] { return away(world, "b"); }));
  CHECK(world.place("a") == "wh1");
  world.check_replays();
}

// What a controller knows of failures ends with it; the first window of each VM it sees is its
// pause.
TEST_CASE("reconciler: started anew: a move that failed is not tried before a full window") {
  World world{pool_of(1, 1)};
  world.fail("wh1", FaultKind::migration_refused);
  add_pair(world, 900);
  const reactor::Instant start = world.now();
  REQUIRE(world.run_until([&] { return !world.migrations().empty(); }));
  const Settings& settings = world.settings();
  CHECK(world.now() - start >= settings.window * kWindowCoverPct / 100);
  world.run(settings.migration.cool_down);
  CHECK(world.migrations().size() == 1);
}

TEST_CASE("reconciler: a return refused: its ticket is back, the next one goes") {
  World world = quiet_world();
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return away(world, "a"); }));
  world.fail("s1", FaultKind::migration_refused);
  world.load("a", 100);
  REQUIRE(world.run_until([&] { return world.count("a", ReasonCode::migration_failed) == 1; }));
  CHECK(world.seen("wh1").admission.tickets_out() == 0);
  world.mend("s1", FaultKind::migration_refused);
  CHECK(world.run_until([&] { return world.parked("a"); }));
}

TEST_CASE("reconciler: not leading: no new moves, no suspends; a migration goes on to its end") {
  World world = quiet_world(2, 1, 20s);
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.migrating("a"); }));
  world.give(input::NotLeading{"redis is gone"});
  REQUIRE(world.run_until([&] { return world.active("a"); }));
  world.load("a", 10);
  world.run(60s);
  CHECK(world.place("a") == "s1");
  CHECK(world.state("s1") == HostState::awake);
  world.give(input::Leading{2});
  CHECK(world.run_until([&] { return world.parked("a"); }));
  CHECK(world.run_until([&] { return world.state("s1") == HostState::asleep; }));
  world.check_replays();
}

TEST_CASE(
    "reconciler: not leading while a host is awake and empty for long: it is not told to sleep") {
  Settings settings = pool_of(1, 1);
  settings.power.idle_before_sleep = 30s;
  World world{settings};
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }));
  world.run(29s);
  world.give(input::NotLeading{"redis is gone"});
  world.run(60s);
  CHECK(world.state("s1") == HostState::awake);
}

TEST_CASE(
    "reconciler: not leading while a distribution waits for its host: the wake goes on, no move") {
  World world = quiet_world();
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::waking; }));
  world.give(input::NotLeading{"redis is gone"});
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }));
  world.run(30s);
  CHECK(world.migrations().empty());
  world.give(input::Leading{2});
  CHECK(world.run_until([&] { return away(world, "a"); }));
}

TEST_CASE(
    "reconciler: chosen in the very turn in which it would be told to sleep: it is not told") {
  const auto chosen_after = [](Duration idle, bool told) {
    Settings settings = pool_of(1, 1);
    settings.power.idle_before_sleep = idle;
    World world{settings};
    add_pair(world, 900);
    REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }));
    const auto awake_at = world.now();
    REQUIRE(world.run_until([&] { return world.leaves("a"); }));
    const Duration waited = world.now() - awake_at;
    CHECK(world.run_until([&] { return away(world, "a"); }));
    CHECK(world.commands("s1").empty() != told);
    return waited;
  };
  const Duration moment = chosen_after(1min, false);
  CHECK(chosen_after(moment, false) == moment);
  for (const Duration earlier : {1ms, 1'000ms, 2'000ms, 4'000ms})
    chosen_after(moment - earlier, true);
}

TEST_CASE("reconciler: a host falls silent: nothing is moved to or from it, it is not suspended") {
  World world = quiet_world();
  make_active(world);
  world.fail("s1", FaultKind::agent_silent);
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::unreachable; }, 5s));
  world.load("a", 10);
  const auto commands = world.commands("s1").size();
  world.run(2min);
  CHECK(world.place("a") == "s1");
  CHECK(world.commands("s1").size() == commands);
  world.mend("s1", FaultKind::agent_silent);
  CHECK(world.run_until([&] { return world.parked("a"); }));
}

TEST_CASE("reconciler: the target falls silent before the move: another one, or called off") {
  World world = quiet_world();
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::waking; }));
  world.fail("s1", FaultKind::agent_silent);
  REQUIRE(world.run_until([&] { return away(world, "a"); }));
  CHECK(world.place("a") == "s2");
}

TEST_CASE(
    "reconciler: put to sleep by somebody else: asleep after its silence, woken when needed") {
  World world = paper_world(1);
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }));
  REQUIRE(world.run_until([&] { return away(world, "a"); }));
  world.stop("a");
  world.host("s1").refuses = RefusalKind::in_use;
  REQUIRE(world.run_until([&] { return world.count("s1", ReasonCode::suspend_in_use) == 1; }));
  world.host("s1").refuses.reset();
  ports::HostInfo info = *world.seen("s1").actor.info();
  info.state = ports::AgentState::down;
  world.fail("s1", FaultKind::agent_dead);
  world.sim().suspend(world.host_at("s1"));
  world.mend("s1", FaultKind::agent_dead);  // it runs again when the host wakes
  world.models().store().write(info);
  world.give(input::InfoRead{{"s1"}, info});
  CHECK(world.run_until([&] { return world.state("s1") == HostState::asleep; }));
  world.load("b", 950);
  CHECK(world.run_until([&] { return away(world, "b"); }));
}

TEST_CASE("reconciler: words that are no UTF-8: the journal takes them, and the replay agrees") {
  Witness witness{pool_of(1, 1)};  // no controller, because it would clean the texts
  witness.turn(
      reactor::Instant{1s},
      {input::Leading{1}, input::InfoRead{{"wh1"}, {{.host = {"wh1"}, .address = "wh1"}}}});
  witness.turn(reactor::Instant{2s}, {input::Connected{{"wh1"}}});
  witness.turn(reactor::Instant{3s},
               {input::Disconnected{{"wh1"}, "cut \xc3"}, input::NotLeading{"redis: \xff\xfe"}});
  witness.turn(reactor::Instant{4s}, {input::Leading{3}});
  witness.check_replays();
}

TEST_CASE("reconciler: an empty turn does nothing") {
  Reconciler reconciler{pool_of(1, 1)};
  const Turn turn = reconciler.turn(reactor::Instant{1h}, {});
  CHECK(turn.changes.empty());
  CHECK(effects<effect::SendCommand>(turn) == 0);
}

TEST_CASE("reconciler: cut off and back: what its VMs used before that is no reason to move one") {
  World world = quiet_world();
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.out("a"); }));
  world.load("a", 10);
  world.run(15s);
  REQUIRE(world.out("a"));
  world.load("a", 950);
  for (Duration late = 13s; late > 0s; late -= 900ms) {  // the samples arrive 100 ms apart
    world.fail("s1", FaultKind::samples_late, late);
    world.run(1s);
    world.mend("s1", FaultKind::samples_late);
  }
  REQUIRE(std::ranges::count(world.path("s1"), "awake>unreachable") == 1);
  world.run(1min);
  CHECK(world.active("a"));
  CHECK(world.migrations().size() == 1);
  world.check_replays();
}

TEST_CASE("reconciler: Redis lost what it knew of sleeping hosts, and nobody reads their power") {
  Settings settings = pool_of(1, 2);
  for (HostConfig& plan : settings.hosts)
    plan.wake_methods = {"wol"};
  World world{settings};
  for (const char* name : {"s1", "s2"}) {
    world.hardware(name).asleep = true;
    world.host(name).tells_power = false;
  }
  add_pair(world, 900);
  world.run_without_controller(1s);
  world.fail("", FaultKind::redis_emptied);
  world.mend("", FaultKind::redis_emptied);
  CHECK(world.run_until([&] { return away(world, "a"); }, 2min));
  CHECK(world.run_until([&] { return world.state("s2") == HostState::asleep; }, 1min));
  CHECK(world.wakes("s2") == 1);
  world.check_replays();
}

TEST_CASE("reconciler: a host that refuses to sleep is not the first choice for a VM") {
  World world = quiet_world();
  world.host("s1").refuses = RefusalKind::in_use;
  world.come_up("s1");
  REQUIRE(world.run_until([&] { return world.count("s1", ReasonCode::suspend_in_use) > 0; }));
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return away(world, "a"); }));
  CHECK(world.place("a") == "s2");
}

TEST_CASE("reconciler: a host hides a VM from its samples: said once, with what to check") {
  World world = paper_world();
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return away(world, "a"); }));
  world.vm("a").hidden = true;
  world.run(1min);
  CHECK(world.count("a", ReasonCode::not_in_samples) == 1);
  CHECK(world.active("a"));
}
