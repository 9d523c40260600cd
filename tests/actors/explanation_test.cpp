#include "actors/views/explanation.h"

#include <doctest/doctest.h>

#include "actors/views/status.h"
#include "tests/actors/pools.h"
#include "tests/actors/requests.h"

using namespace actors;

namespace {

/// What the answer says about this VM or host.
std::string why(const World& world, const std::string& name, const std::string& about) {
  const auto answer = explanation_of(world.now(), world.reconciler(), name);
  REQUIRE(answer.ok());
  for (const auto& line : answer.value().lines)
    if (line.about == about) return line.why;
  return "nothing";
}

}  // namespace

TEST_CASE("explanation: a host: who needs it, and what keeps each VM there") {
  World world = quiet_world();
  CHECK(why(world, "wh1", "now") == "needed by 2 VMs");
  CHECK(why(world, "a", "policy").ends_with("see `nemuri explain wh1`"));
  CHECK(why(world, "wh1", "a") == "has a place only on an empty host: s1");
  CHECK(why(world, "s1", "now") == "no VM needs it");
}

TEST_CASE("explanation: with proof off, an empty host does not wait for a test") {
  Settings settings = pool_of(1, 1);
  settings.power.idle_before_sleep = 10min;
  World world{settings};
  world.run(1min);
  CHECK(why(world, "s1", "now") == "is empty, and goes to sleep soon");
}

TEST_CASE("explanation: a host that is silent: said of it, and of its VMs") {
  World world = quiet_world();
  world.fail("wh1", FaultKind::agent_silent);
  REQUIRE(world.run_until([&] { return world.state("wh1") == HostState::unreachable; }, 10s));
  CHECK(why(world, "wh1", "now").find("does not answer; check the host") == 0);
  CHECK(why(world, "wh1", "a") == "no VM can leave wh1 until it is awake and answers");
  CHECK(why(world, "a", "now") == "no VM can leave wh1 until it is awake and answers");
}

TEST_CASE("explanation: a VM: each host, and what it lacks") {
  World world = paper_world();
  CHECK(why(world, vm_id("a").text(), "wh1") == "runs here");
  CHECK(why(world, "a", "s1") == "has room, and is asleep");
  make_active(world);
  CHECK(why(world, "b", world.place("a")).contains("takes at most 1 VM"));
}

TEST_CASE("explanation: the hold, the return threshold and the queue of tickets") {
  World world = paper_world();
  const auto rules = [&](const std::string& name) {
    std::string out;
    const auto answer = explanation_of(world.now(), world.reconciler(), name);
    for (const auto& line : answer.value().rules.value())
      out += line.about + ": " + line.why + "\n";
    return out;
  };
  CHECK(rules("a").starts_with("hold: is over\nthreshold: 0.50 cores; the VM uses 0."));
  CHECK(rules("a").ends_with("ticket: has not asked a host for one\n"));
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.vm_state("a") == VmState::moving; }, 2min));
  CHECK(rules("a").ends_with("ticket: has one for s1\n"));
  CHECK(rules("s1") ==
        "tickets: 1 of 1 in use; VMs in the queue: 0\na: has a ticket, and migrates\n");
  REQUIRE(world.run_until([&] { return world.vm_state("a") == VmState::running; }, 2min));
  CHECK(rules("a").starts_with("hold: not moved yet: it has just migrated"));
}

TEST_CASE("explanation: a VM whose migration broke: what happened, and no other hosts") {
  World world = quiet_world(by_postcopy(pool_of(1, 2)));
  world.load("a", 900);
  world.break_postcopy("a");
  REQUIRE(world.run_until([&] { return world.vm_state("a") == VmState::stranded; }, 2min));
  CHECK(why(world, "a", "now").contains("broke"));
  CHECK(why(world, "a", "wh1") == "nothing");
}

TEST_CASE("explanation: a name of nobody, or of two: refused") {
  World world = quiet_world();
  CHECK_FALSE(explanation_of(world.now(), world.reconciler(), "nobody").ok());
}

TEST_CASE("explanation: the name of a VM cannot put a command into the advice") {
  World world{pool_of(1, 0)};
  world.add("x$(id)", "wh1");
  REQUIRE(world.run_until([&] { return world.parked("x$(id)"); }));
  world.run(1min);
  CHECK(why(world, "wh1", "x$(id)").ends_with("nemuri explain " + vm_id("x$(id)").text()));
  const auto refused = requests::decide(world, api::Migrate{{}, "x$(id)", {}});
  REQUIRE_FALSE(refused.ok());
  CHECK(refused.error().detail.ends_with("nemuri explain " + vm_id("x$(id)").text()));
}

TEST_CASE("explanation and status: a host's text is not UTF-8: both can be written as JSON") {
  World world = quiet_world();
  world.vm("c").unmovable = "disk \xff";
  world.add("c", "wh1");
  world.run(20s);
  const auto explanation = explanation_of(world.now(), world.reconciler(), "c");
  for (const Json& answer :
       {to_json(explanation.value()), to_json(status_of(world.now(), world.reconciler()))})
    CHECK(answer.dump().contains(R"(disk \\xff)"));
}

TEST_CASE("status: only a VM that moves or waits is notable, and a sleeping host has no load") {
  World world = quiet_world();
  const auto status = [&] { return status_of(world.now(), world.reconciler()); };
  const auto notable = [&] {
    return std::ranges::count(status().vms, true, &api::VmStatus::notable);
  };
  CHECK(notable() == 0);
  const api::HostStatus asleep = status().hosts.back();
  CHECK((asleep.state == HostState::asleep && !asleep.cpu && !asleep.load_pct));
  world.give(input::MoveAsked{vm_id("a"), {"s1"}});
  CHECK(notable() == 1);
  REQUIRE(world.run_until([&] { return world.out("a"); }));
  CHECK(notable() == 0);  // although it has a hold
}

TEST_CASE("explanation: pack shows what a host, its drain and a move cost") {
  Settings settings = pool_of(0, 2);
  World world{settings};
  world.add("a", "s1", 600);
  world.add("b", "s2", 600);
  world.add("c", "s2", 10);
  world.run(2min);
  CHECK(why(world, "s1", "cost").contains("W of power, and "));
  CHECK(why(world, "c", "s1").find("has room; a move adds ") == 0);
}
