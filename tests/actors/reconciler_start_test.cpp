// VMs that are shut off: where nemuri lists them, and when `nemuri start` starts them.
#include <nlohmann/json.hpp>

#include "actors/pool/start_checks.h"
#include "actors/views/explanation.h"
#include "tests/actors/people.h"
#include "tests/actors/requests.h"

namespace people {

TEST_CASE("manual: a VM is shut off: its host is left awake, and status says how to start it") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1min);
  CHECK(world.state("s1") == HostState::awake);
  const Json off = status(world)["shut_off"];
  REQUIRE(off.size() == 1);
  CHECK(off[0]["name"] == "a");
  CHECK(off[0]["host"] == "s1");
  CHECK(off[0]["start"] == "nemuri start a");
  world.cut_off("wh1");  // it may run the VM
  world.give(input::Disconnected{{"wh1"}, "gone"});
  world.run(1s);
  CHECK(status(world)["shut_off"][0]["why_not"] ==
        "it may run on wh1, which does not answer; if wh1 is off, type `nemuri maintenance "
        "--no-wait wh1`, "
        "then try again");
  world.give(input::MaintenanceAsked{{"wh1"}, true});
  REQUIRE(world.run_until([&] { return world.state("wh1") == HostState::unreachable; }, 20s));
  world.run(1s);
  CHECK(status(world)["shut_off"][0]["start"] == "nemuri start a");
  world.give(input::MaintenanceAsked{{"wh1"}, false});
  world.cut_off("wh1", false);
  world.add("a", "s1");
  world.run(1s);
  CHECK(status(world)["shut_off"].empty());
}

TEST_CASE("manual: two hosts define a VM: status names the last one, and the operator decides") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  world.add("a", "wh1");
  world.run(1s);
  world.shut_off("a");
  world.run(1s);
  REQUIRE(world.copy("a", "s1").is_shut_off());
  const Json off = status(world)["shut_off"];
  REQUIRE(off.size() == 1);
  CHECK(off[0]["host"] == "wh1");
  CHECK(off[0].value("why_not", "").starts_with("it is also defined on s1"));
  CHECK(off[0].value("why_not", "").ends_with("type `nemuri recover a`"));
  world.give(
      input::StatusRead{{"s1"}, vm_id("a"), ports::DomainStatus{.vm = vm_id("a")}});  // undefined
  CHECK(status(world)["shut_off"][0]["start"] == "nemuri start a");
}

// So a definition that is not marked after the migration has appeared since.
TEST_CASE("manual: when a migration begins, the definitions on other hosts are marked as old") {
  World world = with_active_vm();  // on s1
  world.define("a", "wh1");
  world.give(input::DomainEvent{{{"wh1"}, vm_id("a"), ports::DomainEvent::changed}});
  world.run(1s);
  const auto end = [&] { return world.copy("a", "wh1").last_end; };
  REQUIRE(world.copy("a", "wh1").is_shut_off());
  CHECK(end() != kOldDefinition);
  world.load("a", 50);
  CHECK(world.run_until([&] { return end() == kOldDefinition; }));
  CHECK(world.place("a") == "s1");
}

TEST_CASE("manual: a VM that is shut off on a sleeping host: known, also to the next controller") {
  World world = with_active_vm(Duration{});
  world.shut_off("a");
  REQUIRE(world.run_until([&] { return asleep(world); }));
  const std::string start = "nemuri start a";
  CHECK(status(world)["shut_off"][0]["start"] == start);
  CHECK(world.reconciler().pool().name_of_vm(vm_id("a")) == "a");

  world.run_without_controller(1s);
  world.run(5s);
  REQUIRE(world.state("s1") == HostState::asleep);
  CHECK(status(world)["shut_off"][0]["start"] == start);
  world.check_replays();
}

TEST_CASE(
    "manual: shut off on a host that sleeps: the next controller prefers it to an older one") {
  World world = with_active_vm(10s);
  world.shut_off("a");
  world.run(1s);
  world.add("a", "wh1");
  world.run(1s);
  world.shut_off("a");
  world.run(1s);
  REQUIRE(world.run_until([&] { return asleep(world); }));

  world.run_without_controller(1s);
  world.run(5s);
  const Json off = status(world)["shut_off"];
  REQUIRE(off.size() == 1);
  CHECK(off[0]["host"] == "wh1");
}

TEST_CASE("manual: an operator starts a VM on a sleeping host: the host is woken first") {
  World world = with_active_vm(Duration{});
  world.shut_off("a");
  REQUIRE(world.run_until([&] { return asleep(world); }));
  world.give(input::StartAsked{vm_id("a"), {"s1"}});
  SUBCASE("it starts") {
    REQUIRE(world.run_until([&] { return !world.place("a").empty(); }, 20s));
    world.run(1s);
    CHECK(world.pool().vms.at(vm_id("a")).actor.host() == HostId{"s1"});
  }
  SUBCASE("somebody starts it elsewhere meanwhile: not started twice") {
    world.add("a", "wh1");
    CHECK(world.run_until([&] { return world.count("a", ReasonCode::not_started) == 1; }, 20s));
    CHECK(world.place("a") == "wh1");
  }
  SUBCASE("somebody starts it where it is defined, too, and no news of this comes") {
    world.define("a", "wh1");
    world.run(1s);
    world.sim().appear(world.host_at("wh1"), world.vm_at("a"), ports::DomainState::running);
    world.sim().set_state(world.host_at("wh1"), world.vm_at("a"), ports::DomainState::running,
                          false);
    CHECK(world.run_until([&] { return world.count("a", ReasonCode::not_started) == 1; }, 20s));
  }
  SUBCASE("another host shows a definition meanwhile, which may be newer: not started") {
    world.define("a", "wh1");
    CHECK(world.run_until([&] { return world.count("a", ReasonCode::not_started) == 1; }, 20s));
    CHECK(world.place("a").empty());
    CHECK_FALSE(may_try_start(world.pool(), world.pool().hosts.at({"s1"}), vm_id("a")));
  }
  SUBCASE("libvirt is starting it: `nemuri stop` says so") {
    const auto& starts = world.pool().hosts.at({"s1"}).starts;
    for (int ms = 0; ms < 20'000 && !starts.at(vm_id("a")).is_committed(); ++ms)
      world.run(1ms);
    CHECK(requests::decide(world, api::Stop{{}, "a"})
              .error()
              .detail.starts_with("libvirt is starting"));
  }
  SUBCASE("a VM with the same name runs: `nemuri stop` needs the UUID") {
    const ports::DomainStatus other{
        .vm = vm_id("other"), .state = ports::DomainState::running, .name = "a"};
    world.give(input::StatusRead{{"wh1"}, other.vm, other});
    CHECK(requests::decide(world, api::Stop{{}, "a"}).error().detail.starts_with("several VMs"));
    CHECK(requests::decide(world, api::Stop{{}, vm_id("a").text()}).value().answer.vm ==
          vm_id("a"));
  }
  SUBCASE("the operator stops it meanwhile: not started") {
    world.run(100ms);
    REQUIRE(requests::decide(world, api::Stop{{}, "a"}).value().answer.vm == vm_id("a"));
    world.give(input::StopAsked{vm_id("a")});
    world.run(1min);
    CHECK(world.count("a", ReasonCode::not_started) == 1);
    CHECK(world.acts(ports::DomainAct::start) == 0);
  }
  SUBCASE("the host does not wake: said, and not tried for ever") {
    world.fail("s1", FaultKind::wake_never);
    CHECK(world.run_until([&] { return world.count("a", ReasonCode::not_started) == 1; }, 10min));
    world.run(30min);
    CHECK(world.count("a", ReasonCode::not_started) == 1);
    CHECK(world.place("a").empty());
    CHECK(status(world)["shut_off"][0]["start"] == "nemuri start a");  // this tries the wake again
  }
  world.check_replays();
}

TEST_CASE("manual: a host is woken and does not answer: it may be on, so no VM is started") {
  World world = world_of_people();
  world.shut_off("a");  // on wh1
  world.fail("s1", FaultKind::wake_never);
  world.give(input::HostWanted{{"s1"}});
  world.run(1s);
  world.give(input::StartAsked{vm_id("a"), {"wh1"}});
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::faulty; }, 10min));
  world.run(2s);
  CHECK(world.count("a", ReasonCode::not_started) == 1);
  world.give(input::HostReleased{{"s1"}});
  REQUIRE(world.run_until([&] { return asleep(world); }, 10min));
  world.run(1min);
  CHECK(asleep(world));  // the failed wake is not repeated
  SUBCASE("this controller") {}
  SUBCASE("the next controller") {
    world.run_without_controller(1s);
    world.run(20s);
    REQUIRE(asleep(world));
  }
  CHECK(waits(world)["code"] == "may_be_on");
  CHECK(status(world)["shut_off"][0].value("why_not", "").starts_with("it may run on s1"));
  CHECK(world.acts(ports::DomainAct::start) == 0);

  world.give(input::MaintenanceAsked{{"s1"}, true});
  world.give(input::StartAsked{vm_id("a"), {"wh1"}});
  CHECK(world.run_until([&] { return world.place("a") == "wh1"; }, 10s));
}

TEST_CASE("manual: an operator starts a VM while another host wakes: started when it answers") {
  World world = world_of_people();
  world.shut_off("a");  // on wh1
  world.give(input::HostWanted{{"s1"}});
  world.run(100ms);
  world.give(input::StartAsked{vm_id("a"), {"wh1"}});
  REQUIRE(world.run_until([&] { return world.acts(ports::DomainAct::start) == 1; }, 1min));
  CHECK(world.state("s1") == HostState::awake);
}

TEST_CASE("manual: a host in maintenance is switched off just when nemuri asks it for a VM") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  world.give(input::MaintenanceAsked{{"wh1"}, true});
  world.run(1s);
  world.cut_off("wh1");
  world.give(input::StartAsked{vm_id("a"), {"s1"}});
  world.run(1s);
  world.give(input::Disconnected{{"wh1"}, "gone"});
  REQUIRE(world.run_until([&] { return world.state("wh1") == HostState::unreachable; }, 20s));
  CHECK(status(world)["shut_off"][0]["start"] == "nemuri start a");
}

TEST_CASE("manual: a host in maintenance falls silent with a VM: not started twice, by nobody") {
  World world = with_active_vm();
  world.give(input::MaintenanceAsked{{"s1"}, true});
  world.run(200ms);
  world.cut_off("s1");
  world.run_without_controller(20s);
  world.run(1min);
  world.define("a", "wh1");
  world.run(200ms);
  REQUIRE(world.state("s1") == HostState::unreachable);
  const Json off = status(world)["shut_off"];
  REQUIRE(off.size() == 1);
  CHECK(off[0].value("why_not", std::string{}).starts_with("it ran on s1 when"));
  CHECK(why_not_create(world.pool(), vm_id("new"), "a").contains("on s1"));
}

TEST_CASE("manual: saved memory that is old: the next controller knows, too") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  world.give(memory_on_s1(ports::ShutoffReason::saved));
  world.add("a", "wh1");
  world.run(1s);
  world.stop("a");  // its definition there is gone
  world.run(1s);
  CHECK(world.saved_copy("a", "s1").saved == SavedMemory::outdated);
}

TEST_CASE("manual: a VM has saved memory: only its owner knows whether it is old") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  world.give(memory_on_s1(ports::ShutoffReason::saved));
  world.run(100ms);
  CHECK_FALSE(status(world)["shut_off"][0].contains("start"));
}

TEST_CASE("manual: saved unseen, and run elsewhere meanwhile: the saved memory is old") {
  World world = with_active_vm();
  world.cut_off("s1");
  world.run(15s);
  world.shut_off("a");
  world.add("a", "wh1");
  world.run(1s);
  world.stop("a");
  world.run(1s);
  CHECK(world.saved_copy("a", "s1").saved == SavedMemory::outdated);
  world.sim().undefine(world.host_at("s1"), world.vm_at("a"));
  world.cut_off("s1", false);
  REQUIRE(world.run_until([&] { return world.pool().hosts.at({"s1"}).actor.connected(); }, 2min));
  world.run(100ms);
  CHECK_FALSE(world.saved_copy("a", "s1").saved);
}

TEST_CASE("manual: a VM that is shut off has the name from the host where it ran last") {
  World world = quiet_world();  // on wh1
  world.shut_off("a");
  world.run(1s);
  for (const auto& [host, name] : {std::pair{"s1", "old"}, {"wh1", "new"}}) {
    const ports::DomainStatus look{
        .vm = vm_id("a"), .state = ports::DomainState::shut_off, .name = name};
    world.give(input::StatusRead{{host}, vm_id("a"), look});
  }
  world.run(100ms);
  CHECK(world.pool().name_of_vm(vm_id("a")) == "new");
}

TEST_CASE("manual: migrated away unseen: the VM did not end on its source") {
  World world = with_active_vm();
  world.give(memory_on_s1(ports::ShutoffReason::migrated));
  CHECK(world.saved_copy("a", "s1").last_end < 0);
}

TEST_CASE("manual: old saved memory was removed, which libvirt does not report: started") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  world.give(memory_on_s1(ports::ShutoffReason::destroyed));
  world.run(1s);
  REQUIRE(status(world)["shut_off"][0].value("why_not", std::string{}).contains("may be old"));
  CHECK(may_try_start(world.pool(), world.pool().hosts.at({"s1"}), vm_id("a")));
  world.give(input::StartAsked{vm_id("a"), {"s1"}});
  CHECK(world.run_until([&] { return !world.place("a").empty(); }, 10s));
}

TEST_CASE("manual: the answer to a start is lost: that is no failure, unless it never ends") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  const auto off = [&] { return status(world)["shut_off"][0]; };
  world.host("s1").start_takes = 1min;
  world.host("s1").loses_start_call = true;
  SUBCASE("it ends") {}
  SUBCASE("it never ends") {
    world.host("s1").start_takes = 24h;
  }
  const bool ends = world.host("s1").start_takes < 1h;
  world.give(input::StartAsked{vm_id("a"), {"s1"}});
  world.run(50s);
  CHECK(
      off()["why_not"] ==
      "libvirt has not answered the command to start it, and may still start it; nemuri waits two "
      "minutes; if libvirt hangs there, restart it");
  world.run(3min);
  CHECK(world.pool().vms.contains(vm_id("a")) == ends);
  CHECK(world.count("a", ReasonCode::not_started) == (ends ? 0 : 1));
  CHECK(world.pool().hosts.at({"s1"}).starts.empty());
  world.check_replays();
}

TEST_CASE("manual: a VM that cannot leave its host in maintenance is not started") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  world.give(input::MaintenanceAsked{{"s1"}, true});
  world.run(1s);
  world.give(input::StartAsked{vm_id("a"), {"s1"}});  // this world keeps no definitions
  world.run(5s);
  CHECK(world.count("a", ReasonCode::not_started) == 1);
  CHECK(world.acts(ports::DomainAct::start) == 0);

  world.give(input::InhibitAsked{{{.name = "pause"}, Inhibit::pause}});
  world.run(1s);
  const Json off = status(world)["shut_off"][0];
  CHECK_FALSE(off.contains("start"));
  CHECK(off["why_not"].get<std::string>().contains("is in maintenance"));
}

TEST_CASE("manual: an operator starts many VMs at once: libvirt gets one after the other") {
  World world = with_active_vm();
  for (const char* vm : {"c", "d", "e"})
    world.define(vm, "wh1");
  world.run(2s);
  for (const char* vm : {"c", "d", "e"})
    world.give(input::StartAsked{vm_id(vm), {"wh1"}});
  std::size_t looks = 0;
  for (int started = 1; started <= 3; ++started) {
    world.run(1s);  // a start takes 2 s
    CHECK(world.acts(ports::DomainAct::start) == started);
    const auto before = std::exchange(looks, world.effects<effect::ReadStatus>("s1").size());
    CHECK(looks > before);  // each start asks the other hosts again
    REQUIRE(world.run_until([&] { return std::ssize(world.pool().vms) == 2 + started; }, 2s));
  }
}

// Somebody may even have started it there, just as that host fell asleep.
TEST_CASE("manual: a sleeping host has an old definition of a VM: not started") {
  World world = with_active_vm();
  world.load("a", 50);
  REQUIRE(world.run_until([&] { return world.parked("a"); }));
  world.define("a", "s1");
  world.run(1s);
  world.give(input::HostReleased{{"s1"}});
  REQUIRE(world.run_until([&] { return asleep(world); }));
  world.shut_off("a");
  world.run(1s);
  CHECK(status(world)["shut_off"][0].value("why_not", "").starts_with("it is also defined on s1"));
  world.give(input::StartAsked{vm_id("a"), {"wh1"}});
  CHECK(world.run_until([&] { return world.count("a", ReasonCode::not_started) == 1; }, 10s));
  CHECK(world.place("a").empty());
}

TEST_CASE("manual: another host has saved memory of a VM: it is not booted without this memory") {
  World world = with_active_vm();  // on s1
  input::StatusRead unseen_save = memory_on_s1(ports::ShutoffReason::saved);
  unseen_save.host = {"wh1"};
  world.give(unseen_save);
  world.shut_off("a");
  world.run(1s);
  const Json off = status(world)["shut_off"][0];
  CHECK(off["host"] == "s1");
  CHECK(off.value("why_not", std::string{}).starts_with("wh1 has saved memory of it"));
  // No second advice follows, because `nemuri recover` may delete that memory.
  CHECK(off.value("why_not", "").ends_with("which definition is current"));
  unseen_save.status->has_memory = false;  // `virsh managedsave-remove`
  world.give(unseen_save);
  world.run(1s);
  CHECK(status(world)["shut_off"][0].value("why_not", "").starts_with("it is also defined on wh1"));
}

TEST_CASE("manual: a host was woken by hand, and only its agent answers: its VMs are not started") {
  World world = quiet_world(1);
  world.shut_off("a");
  world.run(1s);
  world.fail("s1", FaultKind::link_lost);
  ports::HostInfo info = *world.seen("s1").actor.info();
  info.state = ports::AgentState::up;
  info.vms = {{.vm = vm_id("a"), .name = "a"}};
  world.give(input::InfoRead{{"s1"}, info});
  world.run(1s);
  REQUIRE(asleep(world));
  CHECK(may_run_on(world.pool(), vm_id("a")) == HostId{"s1"});
}

// libvirt shows a VM as "paused (starting up)" until its QEMU is ready.
TEST_CASE("start: a VM that is starting wakes no host that has just fallen asleep") {
  World world = quiet_world(3);
  world.define("new", "wh1");
  const std::size_t host = world.host_at("wh1"), vm = world.vm_at("new");
  world.sim().wish(vm, drivers::sim::Wish::paused);
  world.sim().appear(host, vm, ports::DomainState::paused_migrating);
  world.sim().set_state(host, vm, ports::DomainState::paused_migrating, false);
  world.sim().set_busy(host, vm, true);
  world.sim().announce(host, vm, ports::DomainEvent::changed);
  REQUIRE(world.run_until([&] { return world.copy("new", "wh1").alone_since.has_value(); }, 5s));
  REQUIRE(world.now() - world.seen("s3").actor.since() < 30s);

  world.run(10s);
  for (const char* sleeper : {"s1", "s2", "s3"})
    CHECK(world.wakes(sleeper) == 0);
}

}  // namespace people
