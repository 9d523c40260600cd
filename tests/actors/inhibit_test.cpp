// Inhibitors: `nemuri inhibit`, and the uses that agents see. All times are the defaults.
#include "actors/views/status.h"
#include "tests/actors/pools.h"
#include "tests/actors/requests.h"

namespace inhibit_test {

using namespace actors;
using ports::UseKind;
using requests::Client;

/// `a` runs on h1, and nemuri would soon move it to `b` on h2. `off` is defined on h3.
World before_packing() {
  Settings settings;
  settings.power.wake_test = WakeTestMode::off;
  for (const char* name : {"h1", "h2", "h3"})
    settings.hosts.push_back({.name = {name}, .wake_methods = {"wol"}});
  settings.hosts[1].may_sleep = false;
  World world{settings, 20s};
  world.add("a", "h1");
  world.add("b", "h2");
  world.define("off", "h3");
  world.run(5s);
  return world;
}

bool packs(World& world, Duration within = 20min) {
  return world.run_until([&] { return world.place("a") == "h2" && !world.up("h1"); }, within);
}

void type(World& world, const api::Inhibit& request) {
  const auto accepted = requests::decide(world, request);
  for (const Input& input : accepted.value().inputs)
    world.give(input);
}

TEST_CASE("inhibit: a VM stays until the last inhibitor ends, also under the next controller") {
  for (const char* subject : {"a", "h1", "h2", ""}) {
    CAPTURE(std::string{subject});
    World world = before_packing();
    type(world, {.subject = subject, .name = "short", .time = 1min});
    type(world, {.subject = subject, .name = "long"});
    type(world, {.subject = subject, .end = true});  // which one?
    CHECK(status_of(world.now(), world.reconciler()).inhibitors.size() == 2);
    world.run(2min);
    world.check_replays();
    world.run_without_controller(10s);
    world.run(5min);
    CHECK(world.place("a") == "h1");
    CHECK_FALSE(requests::decide(world, api::Migrate{{}, "a", {"h2"}}).ok());
    type(world, {.subject = subject, .end = true});
    CHECK(packs(world));
  }
}

TEST_CASE("inhibit: wakes the host of a VM that is shut off, and waits for it") {
  World world = before_packing();
  REQUIRE(packs(world));
  Client client{world, api::Inhibit{.subject = "off", .name = "backup", .time = 1h}};
  REQUIRE(client.ends_within(5min));
  CHECK(world.seen("h3").actor.answers());
  CHECK_FALSE(world.up("h1"));
  CHECK_FALSE(requests::decide(world, api::Sleep{{}, {HostId{"h3"}}}).ok());
  CHECK_FALSE(world.run_until([&] { return !world.up("h3"); }, 55min));
  CHECK(world.run_until([&] { return !world.up("h3"); }));
}

TEST_CASE("inhibit: waits for the VM's migration") {
  World world = before_packing();
  REQUIRE(world.run_until([&] { return world.migrating("a"); }));
  Client client{world, api::Inhibit{.subject = "a", .name = "backup"}};
  CHECK_FALSE(client.ends_within(2s));
  REQUIRE(client.ends_within(1min));
  CHECK(world.place("a") == "h2");
}

TEST_CASE("inhibit: the lease of a dead command runs out, but not while nobody could renew it") {
  World world = before_packing();
  type(world, {.subject = "a", .name = "cp-7", .lease = true});
  world.run(1s);
  world.run_without_controller(5min);
  world.run(25s);
  CHECK(world.pool().inhibitors.of(vm_id("a")).size() == 1);
  CHECK(packs(world));
}

TEST_CASE("inhibit: in office hours, all hosts are awake, and only an overload moves a VM") {
  World world = before_packing();
  REQUIRE(packs(world));
  Client client{world, api::Inhibit{.name = "office", .what = Inhibit::sleep, .time = 8h}};
  REQUIRE(client.ends_within(5min));
  world.load("a", 700);
  world.load("b", 700);
  REQUIRE(world.run_until([&] { return world.place("a") != world.place("b"); }));
  world.load_all(50);
  world.run(4h);
  CHECK(world.migrations().size() == 2);
  CHECK((world.up("h1") && world.up("h3")));
}

TEST_CASE("in use: only an overlay and a console expire, and a long wait raises an alert") {
  for (const UseKind kind : {UseKind::image, UseKind::overlay, UseKind::freeze, UseKind::console}) {
    CAPTURE(name_of(kind));
    World world = before_packing();
    world.vm("a").use = kind;  // only the check before the migration sees it in time
    world.run(3h);
    CHECK(world.migrations().empty());
    CHECK(world.count("a", ReasonCode::in_use) > 0);
    const bool expires = kind == UseKind::overlay || kind == UseKind::console;
    CHECK(packs(world, 5h + 20min) == expires);
    CHECK(world.reconciler().alerts().open().size() == (expires ? 0 : 1));
  }
}

TEST_CASE(
    "in use: a maintenance closes a console, but waits for an overlay until a person ends it") {
  for (const UseKind kind : {UseKind::overlay, UseKind::console}) {
    World world = before_packing();
    world.vm("a").use = kind;
    world.give(input::MaintenanceAsked{{"h1"}, true});
    const auto left = [&] { return world.place("a") != "h1"; };
    CHECK(world.run_until(left, 3min) == (kind == UseKind::console));
    type(world, {.subject = "a", .end = true});
    CHECK(world.run_until(left, 3min));
    world.check_replays();
  }
}

}  // namespace inhibit_test
