// VMs with libvirt's autostart flag, after their host has booted.
#include "tests/actors/pools.h"

using namespace actors;
using enum ReasonCode;
using ports::DomainAct;

namespace {

/// `a` runs on wh1 and `b` on wh2, both with the flag. `c` has none.
World with_flags(bool dry_run = false) {
  Settings settings = pool_of(2, 1);
  settings.dry_run = dry_run;
  settings.power.never_sleep = {"wh*"};
  World world{settings};
  for (const auto& [vm, host] : {std::pair{"a", "wh1"}, {"b", "wh2"}, {"c", "wh1"}})
    world.add(vm, host);
  for (const char* vm : {"a", "b"})
    world.sim().mark_for_autostart(world.vm_at(vm));
  world.run(1min);
  return world;
}

void cut_power(World& world) {
  for (const char* host : {"wh1", "wh2", "s1"})
    world.fail(host, FaultKind::host_crash);
  world.run_without_controller(1min);
}

void reboot(World& world, World::Name host) {
  world.fail(host, FaultKind::host_crash);
  world.run(1min);
  world.mend(host, FaultKind::host_crash);
  world.run(1min);
}

bool has_alert(const World& world) {
  return std::ranges::count(world.reconciler().alerts().open(), AlertKind::not_started,
                            &Alert::kind) > 0;
}

}  // namespace

TEST_CASE("autostart: after a power cut each marked VM starts once, also in a dry run") {
  for (const bool dry_run : {false, true}) {
    World world = with_flags(dry_run);
    cut_power(world);
    for (const char* host : {"wh1", "wh2", "s1"})
      world.mend(host, FaultKind::host_crash);
    world.run(1min);
    CHECK(world.place("a") == "wh1");
    CHECK(world.place("b") == "wh2");
    CHECK(world.place("c") == "");
    world.shut_off("a");
    world.run(1min);
    CHECK(world.acts(DomainAct::start) == 2);
    world.check_replays();
    world.run_without_controller(1s);
    world.run(1min);
    CHECK(world.place("a") == "");
  }
}

TEST_CASE("autostart: a host that does not return delays the others by five minutes") {
  World world = with_flags();
  cut_power(world);
  world.mend("wh1", FaultKind::host_crash);
  world.run(4min);
  CHECK(world.place("a") == "");
  CHECK(world.count("a", autostart_waits) == 1);
  world.run(2min);
  CHECK(world.place("a") == "wh1");
}

TEST_CASE(
    "autostart: without working disk locks, it waits until the operator vouches for a silent "
    "host") {
  World world = with_flags();
  world.host("wh1").lockless_mounts = std::vector<std::string>{"/srv/vms"};
  cut_power(world);
  world.mend("wh1", FaultKind::host_crash);
  world.run(20min);
  CHECK(world.acts(DomainAct::start) == 0);
  CHECK(has_alert(world));
  for (const char* host : {"wh2", "s1"})
    world.give(input::MaintenanceAsked{{host}, true});
  world.run(11min);
  CHECK(world.place("a") == "wh1");
}

TEST_CASE("autostart: a VM that somebody has started elsewhere gets no second copy") {
  World world = with_flags();
  world.fail("wh1", FaultKind::host_crash);
  world.run(10s);
  world.sim().define(world.host_at("wh2"), world.vm_at("a"));
  world.sim().begin(world.host_at("wh2"), world.vm_at("a"));
  reboot(world, "wh1");
  CHECK(world.acts(DomainAct::start) == 0);
  CHECK(world.place("a") == "wh2");
  CHECK(world.count("a", autostart_elsewhere) == 1);

  SUBCASE("after a power cut, only its newest definition starts") {
    cut_power(world);
    for (const char* host : {"wh1", "wh2", "s1"})
      world.mend(host, FaultKind::host_crash);
    world.run(5min);
    CHECK(world.place("a") == "wh2");
    CHECK_FALSE(has_alert(world));
  }
  SUBCASE("its old definition does not start after its owner has stopped it") {
    world.shut_off("a");
    reboot(world, "wh1");
    world.run(5min);
    CHECK(world.place("a") == "");
    CHECK(has_alert(world));
    world.give(input::StopAsked{vm_id("a")});
    CHECK_FALSE(has_alert(world));
    world.run(5s);
    world.run_without_controller(1s);
    world.run(10min);
    CHECK_FALSE(has_alert(world));
  }
}

TEST_CASE("autostart: a VM does not start while it may run on a host that does not answer") {
  World world = with_flags();
  world.fail("wh1", FaultKind::host_crash);
  world.sim().define(world.host_at("wh2"), world.vm_at("a"));
  world.sim().begin(world.host_at("wh2"), world.vm_at("a"));
  world.run(10s);
  world.cut_off("wh2");
  world.run_without_controller(10s);
  world.mend("wh1", FaultKind::host_crash);
  world.run(20min);
  CHECK(world.acts(DomainAct::start) == 0);
  CHECK(has_alert(world));
}

TEST_CASE("autostart: a boot after nemuri's own poweroff starts nothing") {
  Settings settings = pool_of(1, 1);
  settings.power.idle_before_sleep = 30s;
  World world{settings};
  world.hardware("s1").s3 = false;
  world.define("a", "s1");
  world.sim().mark_for_autostart(world.vm_at("a"));
  world.run(1min);
  world.give(input::HostWanted{{"s1"}});
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }));
  world.run(1min);
  CHECK(world.acts(DomainAct::start) == 0);
}

TEST_CASE("autostart: if the VMs do not fit together, nemuri makes room") {
  Settings settings = pool_of(2, 0);
  World world{settings};
  for (const char* vm : {"a", "b"}) {
    world.define(vm, "wh1", 10);
    world.sim().mark_for_autostart(world.vm_at(vm));
  }
  world.run(1min);
  reboot(world, "wh1");
  world.run(5min);
  CHECK(std::set{world.place("a"), world.place("b")} == std::set<std::string>{"wh1", "wh2"});
}

TEST_CASE("autostart: VMs that have only just started count with all their memory") {
  Settings settings = pool_of(1, 0);
  settings.memory_reserve = Kib{8 << 20};  // so the free memory decides from `c` on
  World world{settings};
  const std::array names{"a", "b", "c", "d", "e", "f", "g"};
  for (const char* vm : names) {
    world.define(vm, "wh1", 3);
    world.sim().mark_for_autostart(world.vm_at(vm));
  }
  world.host("wh1").start_takes = 20ms;  // several VMs start between two samples
  world.run(1min);
  reboot(world, "wh1");
  world.run(10min);
  REQUIRE(has_alert(world));
  CHECK(std::ranges::count_if(names, [&](auto* vm) { return world.place(vm) == "wh1"; }) == 5);
  CHECK(world.sim().totals().sla.killed == 0);
}
