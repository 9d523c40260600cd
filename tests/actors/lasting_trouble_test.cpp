// Alerts about trouble that no single event shows, because it is the lack of an event.
#include "tests/actors/pools.h"

using namespace actors;
using Sent = std::vector<std::string>;

namespace {

/// "unreachable wh1 raised" for each message.
Sent sent(const World& world) {
  Sent out;
  for (const auto& [alert] : world.effects<effect::SendAlert>())
    out.push_back(std::string{name_of(alert.kind)} + " " + alert.name + " " +
                  std::string{name_of(alert.step)});
  return out;
}

/// `a` and `b` run on wh1. No host sleeps.
World awake_pool() {
  Settings settings = pool_of(1, 2);
  for (HostConfig& host : settings.hosts)
    host.may_sleep = false;
  World world{settings};
  world.add("a", "wh1");
  world.add("b", "wh1");
  world.run(1min);
  return world;
}

void hang(World& world, const std::string& host, bool hangs = true) {
  for (const FaultKind kind : {FaultKind::agent_dead, FaultKind::libvirtd_killed})
    hangs ? world.fail(host, kind) : world.mend(host, kind);
}

}  // namespace

TEST_CASE("alerts: a host with VMs hangs, and its BMC says on") {
  World world = awake_pool();
  hang(world, "wh1");
  world.run(20s);
  hang(world, "wh1", false);
  world.run(1min);
  CHECK(sent(world).empty());
  hang(world, "wh1");
  world.run(45s);
  CHECK(sent(world) == Sent{"unreachable wh1 raised"});
  world.check_replays();
  world.run_without_controller(1s);
  world.run(5min);
  CHECK(sent(world).empty());  // as after a power cut, while it boots
  world.run(6min);
  hang(world, "wh1", false);
  world.run(15s);
  CHECK(sent(world) == Sent{"unreachable wh1 raised", "unreachable wh1 cleared"});
}

TEST_CASE("alerts: a host crashes, and boots before its own alert begins") {
  World world = awake_pool();
  world.add("stopped", "wh1");
  world.run(15s);
  world.shut_off("stopped");
  world.run(5s);
  world.fail("wh1", FaultKind::host_crash);
  world.run(5s);
  world.mend("wh1", FaultKind::host_crash);
  REQUIRE(world.run_until([&] { return world.vm_state("a") == VmState::gone; }, 1min));
  world.add("b", "wh1");  // as its autostart would
  world.run(2min);
  CHECK(sent(world) == Sent{"lost a raised"});
  CHECK(to_text(world.reconciler().alerts().open().at(0).reason).ends_with("`nemuri start a`"));
  world.add("a", "wh1");
  world.run(15s);
  CHECK(sent(world) == Sent{"lost a raised", "lost a cleared"});
  world.check_replays();
}

TEST_CASE("alerts: a VM that was shut down while its libvirt was out of reach is not lost") {
  World world = awake_pool();
  world.fail("wh1", FaultKind::link_lost);
  world.run(10s);
  world.sim().wish(world.vm_at("a"), drivers::sim::Wish::off);
  world.sim().end(world.host_at("wh1"), world.vm_at("a"), ports::ShutoffReason::shut_down);
  world.mend("wh1", FaultKind::link_lost);
  world.run(3min);
  REQUIRE(world.vm_state("a") == VmState::gone);
  CHECK(sent(world).empty());
}

TEST_CASE("alerts: an empty host may be silent for a reboot, and in maintenance") {
  for (const bool maintained : {false, true}) {
    World world = awake_pool();
    world.give(input::MaintenanceAsked{{"s1"}, maintained});
    hang(world, "s1");
    world.run(9min);
    CHECK(sent(world).empty());
    world.run(2min);
    CHECK(sent(world) == (maintained ? Sent{} : Sent{"unreachable s1 raised"}));
  }
}

TEST_CASE("alerts: a maintenance is stuck from when its last VM has left") {
  World world = awake_pool();
  world.pause();
  world.give(input::MaintenanceAsked{{"wh1"}, true});
  world.run(15min);
  world.stop("b");
  world.run(19min);
  CHECK(world.reconciler().alerts().open().empty());
  world.run(2min);
  world.resume();
  world.run(1min);
  CHECK(sent(world) == Sent{"maintenance_stuck wh1 raised", "maintenance_stuck wh1 cleared"});
}

TEST_CASE("alerts: migrations from a host keep failing") {
  World world = awake_pool();
  for (const char* host : {"wh1", "s1", "s2"})
    world.fail(host, FaultKind::migration_refused);
  world.give(input::MaintenanceAsked{{"wh1"}, true});
  world.run(5min);
  CHECK(sent(world) == Sent{"migrations_failing wh1 raised"});
  for (const char* host : {"wh1", "s1", "s2"})
    world.mend(host, FaultKind::migration_refused);
  world.run(9min);
  CHECK(sent(world) == Sent{"migrations_failing wh1 raised", "migrations_failing wh1 cleared"});
}
