// The check right before a migration: what waits, what goes elsewhere, and who is told.
#include <doctest/doctest.h>

#include "actors/views/explanation.h"
#include "tests/actors/pools.h"
#include "tests/actors/requests.h"

using namespace actors;

namespace {

std::int64_t not_ready_alerts(const World& world) {
  return std::ranges::count(world.reconciler().alerts().open(), AlertKind::not_ready, &Alert::kind);
}

/// `a` runs on s1, and `b` on s2, which never sleeps.
World packing_world(Duration copy_takes = 2s) {
  Settings settings = pool_of(0, 2);
  settings.hosts[1].may_sleep = false;
  World world{settings, copy_takes};
  world.add("a", "s1");
  world.add("b", "s2");
  return world;
}

}  // namespace

TEST_CASE("target check: storage comes late after a wake: the VM waits, and nothing fails") {
  World world = quiet_world();
  world.fail("s1", FaultKind::storage_lost);
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }));
  world.run(25s);
  CHECK(world.migrations().empty());
  CHECK(world.count("a", ReasonCode::check_repeated) == 1);
  world.mend("s1", FaultKind::storage_lost);
  CHECK(world.run_until([&] { return world.migrating("a"); }, 1s));
  CHECK(world.wakes("s2") == 0);
  CHECK(world.effects<effect::SendAlert>().empty());
  world.check_replays();
}

TEST_CASE("target check: storage never comes: another host wakes, and there is an alert") {
  World world = paper_world();
  world.fail("s1", FaultKind::storage_lost);
  make_active(world);
  CHECK(world.place("a") == "s2");
  CHECK(world.migrations().size() == 1);
  CHECK(not_ready_alerts(world) == 1);
  world.load("b", 950);
  world.run(2min);
  CHECK(world.count("b", ReasonCode::host_overloaded) == 0);  // it has the same storage
  CHECK(world.up("s1"));
  SUBCASE("it is repaired") {
    world.mend("s1", FaultKind::storage_lost);
    CHECK(world.run_until([&] { return world.place("b") == "s1"; }, 1min));
    CHECK(not_ready_alerts(world) == 0);
    world.check_replays();
  }
  SUBCASE("nobody repairs it: it sleeps, until a person wakes it") {
    CHECK(world.run_until([&] { return !world.up("s1"); }, 30min));
    CHECK(not_ready_alerts(world) == 1);
    world.mend("s1", FaultKind::storage_lost);
    world.run(3min);
    CHECK(world.wakes("s1") == 1);
    world.give(input::HostWanted{{"s1"}});
    CHECK(world.run_until([&] { return world.place("b") == "s1"; }, 1min));
  }
}

TEST_CASE("target check: an operator's migration is checked anew") {
  World world = packing_world();
  world.fail("s2", FaultKind::storage_lost);
  world.run(3min);
  CHECK(world.count("a", ReasonCode::target_rejected) == 1);
  CHECK(world.pool().vms.at(vm_id("a")).last_error.has_value());
  CHECK(requests::decide(world, api::Migrate{{}, "a", {"s2"}}).ok());
  world.mend("s2", FaultKind::storage_lost);
  world.give(input::MoveAsked{vm_id("a"), {"s2"}});
  CHECK(world.run_until([&] { return world.migrating("a"); }, 1s));
  CHECK(not_ready_alerts(world) == 0);
}

TEST_CASE("target check: precopy only to and from the host with another libvirt") {
  World world = quiet_world();
  world.host("s1").libvirt_version = 11'003'000;
  make_active(world);
  world.load("a", 10);
  REQUIRE(world.run_until([&] { return world.parked("a"); }));
  CHECK(world.migrations().at(0).call.method.mode == ports::MigrationMode::precopy);
  CHECK(world.migrations().at(1).call.method.mode == ports::MigrationMode::precopy);
  world.give(input::MoveAsked{vm_id("a"), {"s2"}});
  REQUIRE(world.run_until([&] { return world.place("a") == "s2"; }));
  CHECK(world.migrations().at(2).call.method.mode == ports::MigrationMode::automatic);
  CHECK(world.count("a", ReasonCode::by_precopy) == 2);
}

TEST_CASE(
    "target check: a firewall closes the ports for migrations: named, and no migration hangs") {
  World world = packing_world();
  world.host("s1").tls = world.host("s2").tls = ports::MigrationTls{};
  world.host("s1").closed_ports = {ports::kLastPort};
  REQUIRE(world.run_until([&] { return world.count("a", ReasonCode::target_rejected) > 0; }));
  CHECK(world.pool().vms.at(vm_id("a")).last_error == "port 49152-49215 of s2 is closed for s1");
  CHECK(world.migrations().empty());
  world.host("s1").closed_ports.clear();
  CHECK(world.run_until([&] { return world.place("a") == "s2"; }, 1h));
  world.check_replays();
}

TEST_CASE(
    "target check: with TLS 1.3, memory that may be copied twice avoids the main connection") {
  using enum ports::TlsKind;
  const auto method = [](ports::TlsKind source, ports::TlsKind target) {
    World world = packing_world(20s);  // one stream fills such a link
    world.host("s1").tls = ports::MigrationTls{source};
    world.host("s2").tls = ports::MigrationTls{target};
    REQUIRE(world.run_until([&] { return !world.migrations().empty(); }));
    return world.migrations().front().call.method;
  };
  CHECK(method(tls13, tls13).mode == ports::MigrationMode::precopy);
  CHECK(method(tls13, tls13).streams == 2);
  CHECK(method(tls12, tls13).mode == ports::MigrationMode::automatic);
  CHECK(method(rsa, rsa).streams == 1);
}

TEST_CASE("target check: the TLS of a host fails: the tail says why, and no VM moves") {
  World world = packing_world();
  world.host("s1").tls = ports::MigrationTls{};
  world.host("s2").tls = ports::MigrationTls{.fault = "the certificate has expired"};
  world.run(10min);
  CHECK(world.count("s2", ReasonCode::tls_fails) == 1);
  CHECK(world.migrations().empty());
}
