// Pools with old and new CPUs: nemuri makes no move from which a VM cannot return.
#include "actors/views/explanation.h"
#include "tests/actors/requests.h"

using namespace actors;
using drivers::sim::CpuMode;

namespace {

/// The hosts old1, old2, ... and new1, new2, ... A new host needs less power, and so attracts VMs.
World two_generations(int old_hosts, int new_hosts) {
  Settings settings;
  settings.power.wake_test = WakeTestMode::off;
  for (int n = 1; n <= old_hosts + new_hosts; ++n) {
    const bool is_old = n <= old_hosts;
    HostConfig& host = settings.hosts.emplace_back();
    host.name = {is_old ? "old" + std::to_string(n) : "new" + std::to_string(n - old_hosts)};
    host.wake_methods = {"wol"};
    host.watts.idle = is_old ? 150'000 : 60'000;
  }
  World world{settings};
  for (const HostConfig& host : settings.hosts)
    world.hardware(host.name.text).cpu_generation = host.name.text.starts_with("old") ? 1 : 2;
  return world;
}

void add(World& world, const std::string& vm, const std::string& host, CpuMode cpu) {
  world.define({.name = vm, .on = {host}, .memory = {2 << 20}, .cpu = cpu});
  world.add(vm, host, 20);
}

}  // namespace

TEST_CASE("CPUs: VMs with host-passthrough are packed within their generation") {
  World world = two_generations(2, 2);
  for (const char* host : {"old1", "old2", "new1", "new2"})
    add(world, std::string{"on-"} + host, host, CpuMode::host_passthrough);
  world.run(1h);
  CHECK(world.place("on-old1") == world.place("on-old2"));
  CHECK(world.place("on-new1") == world.place("on-new2"));
  CHECK(world.place("on-old1").starts_with("old"));
  CHECK(world.migrations().size() == 2);
  const auto why = explanation_of(world.now(), world.reconciler(), "on-old1", {});
  CHECK(why.value().lines.back().why.contains("could never return"));
  world.check_replays();
}

TEST_CASE("CPUs: a VM with host-model or a common model goes to a newer host, and returns") {
  for (const CpuMode cpu : {CpuMode::host_model, CpuMode::common}) {
    World world = two_generations(1, 1);
    add(world, "a", "old1", cpu);
    add(world, "b", "new1", CpuMode::common);
    world.run(1h);
    REQUIRE(world.place("a") == "new1");
    world.give(input::MaintenanceAsked{{"new1"}, true});
    world.run(5min);
    CHECK(world.place("a") == "old1");
    CHECK(world.place("b") == "old1");
  }
}

TEST_CASE("CPUs: neither an overload nor a maintenance traps a VM, or wakes a host for it") {
  World world = two_generations(1, 1);
  add(world, "a", "old1", CpuMode::host_passthrough);
  add(world, "b", "old1", CpuMode::host_passthrough);
  REQUIRE(world.run_until([&] { return world.state("new1") == HostState::asleep; }));
  SUBCASE("the controller has compared the CPUs") {}
  SUBCASE("a new controller has never asked the sleeping host") {
    world.run_without_controller(1min);
  }
  world.load_all(900);
  world.run(10min);
  world.give(input::MaintenanceAsked{{"old1"}, true});
  world.run(10min);
  CHECK(world.migrations().empty());
  CHECK(world.wakes("new1") == 0);
  CHECK(world.count("old1", ReasonCode::maintained_one_way) > 0);
}

TEST_CASE("CPUs: an operator may make a move without a way back, and is told so") {
  World world = two_generations(1, 1);
  add(world, "a", "old1", CpuMode::host_passthrough);
  world.run(5min);
  CHECK_FALSE(requests::decide(world, api::Migrate{{}, "a", {}}).ok());  // nemuri would choose
  const api::Migrate request{{}, "a", {"new1"}};
  const auto decision = requests::decide(world, request);
  CHECK(decision.value().answer.messages.at(0).contains("never return"));
  CHECK(requests::Client{world, request}.ends_within(5min));
  CHECK(world.place("a") == "new1");
}

TEST_CASE("CPUs: an update of one host does not keep its twin from being emptied") {
  World world = two_generations(2, 0);
  add(world, "a", "old1", CpuMode::host_passthrough);
  add(world, "b", "old2", CpuMode::common);
  world.run(1s);
  world.pause();
  world.run(1min);
  const CpuId cpu = world.pool().vms.at(vm_id("a")).requirements.value().cpu.value();
  ports::Inspection richer{.capabilities = world.seen("old2").capabilities.last().value(),
                           .fits = {{cpu, ports::CpuFit::superset}}};
  ports::Inspection only_more_names = richer;
  only_more_names.capabilities.libvirt_version = 11'003'000;
  world.give(input::Inspected{{"old2"}, only_more_names});
  world.run(1s);
  CHECK_FALSE(world.pool().is_one_way(world.seen("old2"), vm_id("a")));
  world.give(input::Inspected{{"old2"}, richer});
  world.run(1s);
  REQUIRE(world.pool().is_one_way(world.seen("old2"), vm_id("a")));
  world.give(input::MaintenanceAsked{{"old1"}, true});
  world.resume();
  world.run(5min);
  CHECK(world.place("a") == "old2");
}
