// The controller says what a command waits for, and when it is done.
#include "actors/views/status.h"
#include "tests/actors/pools.h"
#include "tests/actors/requests.h"

using namespace actors;
using requests::Client;

namespace {

using Texts = std::vector<std::string>;

/// `a` runs on h1, and h2 sleeps.
World one_vm(ports::MigrationMode mode = ports::MigrationMode::automatic) {
  Settings settings;
  settings.migration.mode = mode;
  settings.power.wake_test = WakeTestMode::off;
  for (const char* name : {"h1", "h2"})
    settings.hosts.push_back({.name = {name}, .wake_methods = {"wol"}});
  World world{settings, 20s};
  world.add("a", "h1");
  world.run(2min);
  return world;
}

void run_until_postcopy(World& world) {
  REQUIRE(world.run_until([&] { return world.migrating("a"); }));
  world.run(3s);
}

const api::Inhibit kPause{{}, "", kPauseName, Inhibit::pause};
const api::Maintenance kEmptyH1{{}, {HostId{"h1"}}};

}  // namespace

TEST_CASE("migrate: done when the VM runs on its target, and failed if it ends on the way") {
  World world = one_vm(ports::MigrationMode::postcopy);
  Client client{world, api::Migrate{{}, "a"}};
  run_until_postcopy(world);
  CHECK_FALSE(client.ends_within(1s));
  SUBCASE("it arrives") {
    REQUIRE(client.ends_within(1min));
    CHECK_FALSE(client.last.error);
    CHECK(world.place("a") == "h2");
  }
  SUBCASE("its guest shuts down") {
    world.fail("h2", FaultKind::guest_off);
    REQUIRE(client.ends_within(5min));
    CHECK(client.last.error == "the VM no longer runs");
  }
}

TEST_CASE("migrate --cancel: the VM stays, whether it waits or is being copied") {
  World world = one_vm();
  CHECK_FALSE(requests::decide(world, api::CancelMigration{{}, "a"}).ok());
  Client move{world, api::Migrate{{}, "a"}};
  SUBCASE("it waits for its target") {
    REQUIRE(world.vm_state("a") == VmState::waiting);
  }
  SUBCASE("it is being copied") {
    run_until_postcopy(world);
    const auto copy = migrations_of(world.now(), world.pool()).at(0).precopy.value();
    CHECK(copy.pass == 1);
    CHECK(std::chrono::abs(copy.ends_in.value() - 17s) <= 2s);
  }
  Client cancel{world, api::CancelMigration{{}, "a"}};
  REQUIRE(cancel.ends_within(5s));
  CHECK_FALSE(cancel.last.error);
  CHECK(requests::decide(world, api::Migrate{{}, "a"}).ok());
  REQUIRE(move.ends_within(1s));
  CHECK(move.last.error == "the VM has not moved to h2");
  world.run(2min);
  CHECK(world.place("a") == "h1");
  world.check_replays();
}

TEST_CASE("migrate --cancel: refused during a postcopy") {
  World world = one_vm(ports::MigrationMode::postcopy);
  const Client move{world, api::Migrate{{}, "a"}};
  run_until_postcopy(world);
  CHECK_FALSE(requests::decide(world, api::CancelMigration{{}, "a"}).ok());
  CHECK(world.acts(ports::DomainAct::abort) == 0);
}

TEST_CASE("stop: done when the VM is off, and failed if its host falls silent") {
  World world = one_vm();
  Client client{world, api::Stop{{}, "a"}};
  bool silent = false;
  SUBCASE("the guest shuts down") {
    world.shut_off("a");
  }
  SUBCASE("the host falls silent") {
    world.cut_off("h1", silent = true);
  }
  REQUIRE(client.ends_within(2min));
  CHECK(client.last.error.has_value() == silent);
}

TEST_CASE("maintenance: names the VM that it waits for, and fails if that VM ends on the way") {
  World world = one_vm(ports::MigrationMode::postcopy);
  Client client{world, kEmptyH1};
  run_until_postcopy(world);
  REQUIRE_FALSE(client.ends_within(1s));
  CHECK(client.last.waits_for == Texts{"a on h1 (moving)"});
  SUBCASE("it arrives") {
    REQUIRE(client.ends_within(1min));
    CHECK_FALSE(client.last.error);
    CHECK(client.last.messages.front() == "no VM runs on h1 any more");
  }
  SUBCASE("its guest shuts down") {
    world.fail("h2", FaultKind::guest_off);
    REQUIRE(client.ends_within(5min));
    CHECK(client.last.error.value_or("").starts_with("a stopped running during the migration"));
  }
}

TEST_CASE("maintenance: the owner shuts the VM down before it moves: no failure") {
  World world = one_vm();
  Client client{world, kEmptyH1};
  world.shut_off("a");
  REQUIRE(client.ends_within(1min));
  CHECK_FALSE(client.last.error);
}

TEST_CASE("maintenance: waits for a host that seems empty, but cannot be asked") {
  World world = one_vm();
  world.give(input::HostWanted{{"h2"}});
  world.run(30s);
  world.fail("h2", FaultKind::link_lost);
  REQUIRE(world.run_until([&] { return !world.seen("h2").actor.connected(); }));
  Client client{world, api::Maintenance{{}, {HostId{"h2"}}}};
  CHECK_FALSE(client.ends_within(30s));
  world.mend("h2", FaultKind::link_lost);
  CHECK(client.ends_within(1min));
}

TEST_CASE("pause: waits for migrations, snapshots and Redis, and fails if the pause ends") {
  World world = one_vm();
  SUBCASE("snapshots") {
    world.give(input::SnapshotsSaved{vm_id("a")});
    const commands::Context context{world.now(), world.reconciler()};
    const auto pause = commands::accept(context, kPause);
    world.give(pause.value().inputs.at(0));
    api::Progress progress;
    CHECK_FALSE(pause.value().watch(context, progress).value());
    CHECK(progress.waits_for == Texts{"the restore of the snapshots of a"});
    return;
  }
  world.give(input::MoveAsked{vm_id("a"), {"h2"}});
  run_until_postcopy(world);
  Client client{world, kPause};
  REQUIRE_FALSE(client.ends_within(1s));
  SUBCASE("Redis is gone") {
    world.fail("", FaultKind::redis_gone);
    REQUIRE_FALSE(client.ends_within(1min));
    CHECK(client.last.waits_for.at(0).starts_with("the controller, which cannot see the pool"));
    world.mend("", FaultKind::redis_gone);
    REQUIRE(client.ends_within(1min));
    CHECK(client.last.messages == Texts{"no migration runs"});
  }
  SUBCASE("somebody resumes") {
    world.resume();
    REQUIRE(client.ends_within(1s));
    CHECK(client.last.error);
  }
}

TEST_CASE("operations: many that nobody asks for do not push out one that has a client") {
  const World world = one_vm();
  const commands::Context context{world.now(), world.reconciler()};
  const commands::Accepted endless{.watch = [](const auto&, auto&) { return false; }};
  commands::Operations operations;
  const std::string followed = operations.add(context, endless),
                    left = operations.add(context, endless);
  for (int i = 0; i < 1'000; ++i) {
    operations.add(context, endless);
    REQUIRE(operations.progress(context, followed).ok());
  }
  CHECK_FALSE(operations.progress(context, left).ok());
}

TEST_CASE("requests: a missing key has its default, and a wrong one is named") {
  const auto read = [](const char* text) {
    return api::read_request<api::Maintenance>(ParsedJson{text}.tree());
  };
  CHECK(read(R"({"op":"maintenance"})").value().on);
  CHECK(read(R"({"op":"maintenance","time":5})").error().detail.contains("unknown key \"time\""));
  CHECK(read(R"({"op":"maintenance","on":1})").error().detail.contains("wrong value for \"on\""));
}
