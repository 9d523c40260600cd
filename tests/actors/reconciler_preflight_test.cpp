// What the preflight's answers decide: who is a candidate, who is unmanaged, how long a move waits.
#include <doctest/doctest.h>

#include "tests/actors/pools.h"
#include "tests/stopwatch.h"

using namespace actors;

namespace {

/// As quiet_world(), but `a` needs a machine type that only wh1 and hosts of `able` know.
World choosy_world(const std::vector<std::string>& able) {
  World world{pool_of(1, 2)};
  add_pair(world);
  if (able.empty()) world.vm("b").labels = {};  // only `b` can end an overload
  world.vm("a").machine = "q35";
  world.host("wh1").machines = {"pc", "q35"};
  for (const std::string& host : able)
    world.host(host).machines = {"pc", "q35"};
  REQUIRE(world.run_until([&] { return world.parked("b"); }, 60s));
  return world;
}

bool called(const World& world, const std::string& target) {
  return std::ranges::any_of(world.migrations(), [&](const effect::Migrate& effect) {
    return effect.call.target == HostId{target};
  });
}

}  // namespace

TEST_CASE("preflight: a host that can't take the VM: no candidate, the next one serves") {
  World world = choosy_world({"s2"});
  make_active(world);
  CHECK(world.place("a") == "s2");
  CHECK_FALSE(called(world, "s1"));
  CHECK(world.wakes("s1") == 0);
  world.check_replays();
}

TEST_CASE("preflight: no host can take it: unmanaged with the reason; others go on") {
  World world = choosy_world({});
  CHECK(world.vm_state("a") == VmState::unmanaged);
  CHECK(world.count("a", ReasonCode::no_host_can_take) == 1);
  world.load("b", 900);
  REQUIRE(world.run_until([&] { return world.active("b"); }));
  CHECK(world.place("a") == "wh1");
  world.check_replays();
}

TEST_CASE("preflight: unmanaged: the line says how to mend it") {
  World world = choosy_world({});
  const auto& changes = world.changes();
  const auto line = std::ranges::find_if(changes, [](const Change& change) {
    return change.reason.code == ReasonCode::no_host_can_take;
  });
  REQUIRE(line != changes.end());
  CHECK(line->reason.detail ==
        "machine type q35 is not known to QEMU 7.2.0 of s1; 1 other host cannot run it "
        "either; to fix this: upgrade QEMU of s1, or restart the VM with a machine type that "
        "both have");
}

TEST_CASE("preflight: a domain that is shut off goes away: noticed without an event") {
  World world = choosy_world({"s1"});
  const auto is_listed = [&] {
    return !world.pool().hosts.at({"wh1"}).capabilities.last()->defined.empty();
  };
  ports::Inspection inspection{.capabilities = *world.pool().hosts.at({"wh1"}).capabilities.last()};
  SUBCASE("saved memory") {
    inspection.capabilities.defined = {{.vm = vm_id("c"), .name = "c", .saved = true}};
  }
  SUBCASE("transient") {
    inspection.capabilities.defined = {{.vm = vm_id("c"), .name = "c", .persistent = false}};
  }
  SUBCASE("the definition of a VM that has just left") {
    inspection.capabilities.defined = {{.vm = vm_id("left"), .name = "left"}};
  }
  for (int answer = 0; answer < 2; ++answer) {  // the model itself reports none of them
    world.give(input::Inspected{.host = {"wh1"}, .inspection = inspection});
    world.run(1s);
  }
  REQUIRE(is_listed());
  world.run(30s);
  CHECK_FALSE(is_listed());
  world.check_replays();
}

TEST_CASE("preflight: a host answers the same as before: not all VMs are checked again") {
  World world{pool_of(1, 1)};
  world.hardware("wh1").memory = {std::int64_t{1} << 30};
  for (int i = 0; i < 300; ++i)
    world.add("v" + std::to_string(i), "wh1", 1, 1);
  world.run(5s);
  REQUIRE(world.pool().vms.size() == 300);
  const auto cost = [&](int newer_each_time) {
    ports::Inspection inspection{.capabilities = *world.seen("s1").capabilities.last()};
    std::vector<Input> answers;
    for (int i = 0; i < 1'000; ++i) {
      inspection.capabilities.qemu_version += newer_each_time;
      answers.emplace_back(input::Inspected{.host = {"s1"}, .inspection = inspection});
    }
    const auto reconciler = Reconciler::restore(world.reconciler().snapshot()).value();
    return cpu_time_of([&] { reconciler->turn(world.now(), answers); });
  };
  CHECK(4 * cost(0) < cost(1));
}

TEST_CASE("preflight: a domain of its name runs on a host: no candidate, till it is gone") {
  Settings settings = paper_pool_of(1, 1);
  settings.vms_per_server_node = 2;
  World world{settings};
  world.add("a", "wh1", 950);
  world.sim().add_vm(vm_id("other"), {.name = "a", .memory = {2 << 20}});
  world.add("other", "s1", 700);
  world.run(1min);
  CHECK(world.migrations().empty());
  CHECK(world.parked("a"));
  CHECK(world.count("wh1", ReasonCode::no_host_free) == 1);
  world.stop("other");
  CHECK(world.run_until([&] { return world.active("a"); }));
  world.check_replays();
}

TEST_CASE("preflight: mended on a host: managed again") {
  World world = choosy_world({});
  world.host("s1").machines = {"pc", "q35"};
  world.load("b", 900);  // wakes s1, which is inspected anew
  REQUIRE(world.run_until([&] { return world.parked("a"); }));
  CHECK(world.count("a", ReasonCode::movable_again) == 1);
  world.check_replays();
}

TEST_CASE("preflight: the host says no only once it is awake: another is taken, nothing is tried") {
  World world = quiet_world();
  world.vm("a").machine = "q35";
  world.host("wh1").machines = {"pc", "q35"};
  world.give(input::DomainEvent{{{"wh1"}, vm_id("a"), ports::DomainEvent::changed}});
  world.host("s2").machines = {"pc", "q35"};  // a new QEMU, which it will tell of when it is up
  world.run(1s);
  CHECK(world.vm_state("a") == VmState::unmanaged);  // by what both said before they slept
  world.come_up("s2");
  REQUIRE(world.run_until([&] { return world.parked("a"); }));
  make_active(world);
  CHECK(world.place("a") == "s2");
  CHECK_FALSE(called(world, "s1"));
  world.check_replays();
}

TEST_CASE("preflight: a host that does not answer: the move waits, and not for long") {
  World world = quiet_world();
  world.host("s1").answers_inspections = false;
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }));
  const reactor::Instant awake = world.now();
  REQUIRE(world.run_until([&] { return !world.migrations().empty(); }));
  CHECK(world.now() - awake <= kPreflightWait + 200ms);
  world.check_replays();
}

TEST_CASE("preflight: a VM does not move before its labels are known") {
  World world{pool_of(1, 1)};
  world.host("s1").answers_inspections = false;
  world.add("a", "s1", 50);
  bool labelled = false;
  SUBCASE("it has none") {}
  SUBCASE("manage=no") {
    labelled = true;
  }
  if (labelled) world.vm("a").labels = {"manage=no"};
  world.run(5min);
  CHECK(world.vm_state("a") == VmState::unknown);  // so it holds no ticket, and wakes no host
  CHECK(world.migrations().empty());
  world.host("s1").answers_inspections = true;
  world.run(5min);
  CHECK(world.place("a") == (labelled ? "s1" : "wh1"));
  world.check_replays();
}

TEST_CASE("preflight: the way back: a warehouse that can't take the VM is not asked") {
  World world{paper_pool_of(2, 1)};
  world.add("a", "wh2", 100);
  world.vm("a").machine = "q35";
  for (const char* host : {"wh2", "s1"})
    world.host(host).machines = {"pc", "q35"};
  REQUIRE(world.run_until([&] { return world.parked("a"); }));
  world.load("a", 950);
  REQUIRE(world.run_until([&] { return world.active("a"); }));
  world.load("a", 100);
  REQUIRE(world.run_until([&] { return world.parked("a"); }));
  CHECK(world.place("a") == "wh2");
  CHECK_FALSE(called(world, "wh1"));
  world.check_replays();
}
