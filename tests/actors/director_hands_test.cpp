// What a person does on a host, and what is left for the next one who looks.
#include "actors/controller/status.h"
#include "actors/pool/passing.h"
#include "actors/ports/json.h"
#include "tests/actors/pools.h"

using namespace actors;

namespace {

/// `a` runs on s1, which is left alone for ten minutes after a person used it; `b` on wh1.
World with_active_vm(Duration after_hand = 10min) {
  World world = quiet_world(1);
  Settings settings = world.settings();
  settings.power.after_hand = after_hand;
  world.set(settings);
  world.vm("a").mcores = 900;
  REQUIRE(world.run_until([&] { return world.active("a"); }));
  return world;
}

/// s1 sleeps. If a person uses it, it stays awake for ten minutes.
World world_of_people() {
  World world = quiet_world(1);
  Settings settings = world.settings();
  settings.power.after_hand = 10min;
  world.set(settings);
  return world;
}

bool asleep(const World& world) {
  return world.state("s1") == HostState::asleep;
}

/// `a` is off, and libvirt on s1 has saved memory of it.
input::LookDone memory_on_s1(ports::Ending ending) {
  return {{"s1"},
          vm_id("a"),
          {{.vm = vm_id("a"),
            .state = ports::DomainState::shut_off,
            .ending = ending,
            .has_memory = true,
            .name = "a"}}};
}

Json status(const World& world) {
  return status_of(world.now, world.witness.director());
}

Json waits(const World& world) {
  const Json all = status(world);
  for (const Json& host : all["hosts"])
    if (host["name"] == "s1") return host.value("waits", Json{});
  return {};
}

}  // namespace

TEST_CASE("hands: a host that somebody woke: left awake for a while, said once, then it sleeps") {
  World world = world_of_people();
  world.come_up({"s1"});
  world.run(9min);
  CHECK(world.state("s1") == HostState::awake);
  CHECK(world.count("s1", ReasonCode::used_by_hand) == 1);
  CHECK(waits(world)["why"].get<std::string>().ends_with("somebody woke it"));
  CHECK(waits(world)["clears_in_ms"].get<std::int64_t>() <= 62'000);
  CHECK(world.run_until([&] { return asleep(world); }, 2min));
  world.witness.check_replays();
}

TEST_CASE("hands: a host that somebody uses: left awake by the next controller, too") {
  World world = world_of_people();
  world.come_up({"s1"});
  world.run(1min);
  World next{world.settings()};
  next.now = world.now;
  next.kept_records = world.kept_records;
  next.run(8min);
  CHECK(next.state("s1") == HostState::awake);
  CHECK(next.run_until([&] { return asleep(next); }, 2min));
  next.witness.check_replays();
}

TEST_CASE("hands: a VM comes to a host that falls asleep: the host is woken for it") {
  World world = quiet_world(1);
  REQUIRE(asleep(world));
  world.vm("a").host = {"s1"};  // nobody reports its arrival
  world.give(input::News{{{"wh1"}, vm_id("a"), ports::News::stopped_migrated}});
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }, 20s));
  world.run(2s);
  CHECK(world.witness.pool().vms.at(vm_id("a")).actor.host() == HostId{"s1"});
}

TEST_CASE("hands: a person has finished with a host: it sleeps at once") {
  World world = world_of_people();
  world.come_up({"s1"});
  world.run(10s);
  CHECK(world.state("s1") == HostState::awake);
  world.give(input::HostReleased{{"s1"}});
  CHECK(world.run_until([&] { return asleep(world); }, 20s));
  world.witness.check_replays();
}

TEST_CASE("hands: a maintenance with an end, also if another controller runs by then") {
  World world = world_of_people();
  world.come_up({"s1"});
  world.run(10s);
  world.give(input::MaintenanceAsked{{"s1"}, true, world.now + 20min});
  world.run(1min);
  World next{world.settings()};
  next.now = world.now;
  next.kept_records = world.kept_records;
  for (World* one : {&world, &next}) {
    one->run(18min);
    CHECK(one->seen("s1").record.in_maintenance());
    one->run(2min);
    CHECK_FALSE(one->seen("s1").record.in_maintenance());
    CHECK(one->run_until([&] { return asleep(*one); }, 15min));
    one->witness.check_replays();
  }
}

TEST_CASE("hands: a drill that is asked for does not wait until the host is left alone") {
  World world = world_of_people();
  world.come_up({"s1"});
  world.run(10s);
  world.give(input::DrillAsked{{{"s1"}}});
  CHECK(world.run_until([&] { return world.count("s1", ReasonCode::drill_passed) == 1; }, 1min));
}

TEST_CASE("hands: somebody works at a terminal: asked again after a while, no failure") {
  World world = world_of_people();
  world.host("s1").refuses = ports::RefusalKind::person;
  world.come_up({"s1"});
  world.run(25min);
  CHECK(world.state("s1") == HostState::awake);
  CHECK(world.host("s1").orders == 4);  // a suspend with its ack in the beginning; two suspends now
  world.host("s1").refuses.reset();
  CHECK(world.run_until([&] { return asleep(world); }, 10min));
}

TEST_CASE("hands: a VM is shut off: its host is left awake, and status says how to start it") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1min);
  CHECK(world.state("s1") == HostState::awake);
  const Json off = status(world)["shut_off"];
  REQUIRE(off.size() == 1);
  CHECK(off[0]["name"] == "a");
  CHECK(off[0]["host"] == "s1");
  CHECK(off[0]["start"] == "nemuri start a");
  world.host("wh1").reachable = false;  // it may run the VM
  world.give(input::Unlinked{{"wh1"}, "gone"});
  world.run(1s);
  CHECK(status(world)["shut_off"][0]["why_not"] ==
        "it may run on wh1, which does not answer; if wh1 is off, type `nemuri maintenance wh1`, "
        "then try again");
  world.give(input::MaintenanceAsked{{"wh1"}, true});
  REQUIRE(world.run_until([&] { return world.state("wh1") == HostState::silent; }, 20s));
  world.run(1s);
  CHECK(status(world)["shut_off"][0]["start"] == "nemuri start a");
  world.give(input::MaintenanceAsked{{"wh1"}, false});
  world.reach("wh1");
  world.start("a", "s1");
  world.run(1s);
  CHECK(status(world)["shut_off"].empty());
}

TEST_CASE("hands: shut off where it ran last: an older definition elsewhere is not offered") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  world.start("a", "wh1");
  world.run(1s);
  world.shut_off("a");
  world.run(1s);
  REQUIRE(world.witness.pool().hosts.at({"s1"}).record.is_shut_off(vm_id("a")));
  const Json off = status(world)["shut_off"];
  REQUIRE(off.size() == 1);
  CHECK(off[0]["host"] == "wh1");
}

TEST_CASE("hands: a VM that is shut off on a sleeping host: known, also to the next controller") {
  World world = with_active_vm(Duration{});
  world.shut_off("a");
  REQUIRE(world.run_until([&] { return asleep(world); }));
  const std::string start = "nemuri start a";
  CHECK(status(world)["shut_off"][0]["start"] == start);
  CHECK(world.witness.director().pool().name_of_vm(vm_id("a")) == "a");

  World next{world.settings()};
  next.kept_records = world.kept_records;
  next.host("s1").up = false;
  next.host("s1").is_down = true;
  next.run(5s);
  REQUIRE(next.state("s1") == HostState::asleep);
  CHECK(status(next)["shut_off"][0]["start"] == start);
  next.witness.check_replays();
}

TEST_CASE("hands: shut off on a host that sleeps: the next controller prefers it to an older one") {
  World world = with_active_vm(10s);
  world.shut_off("a");
  world.run(1s);
  world.start("a", "wh1");
  world.run(1s);
  world.shut_off("a");
  world.run(1s);
  world.off.at(vm_id("a")).host = {"s1"};  // an old definition, also for libvirt
  world.inventory_changed("s1");
  REQUIRE(world.run_until([&] { return asleep(world); }));

  World next{world.settings()};
  next.kept_records = world.kept_records;
  next.host("s1").up = false;
  next.host("s1").is_down = true;
  next.off = world.off;
  next.off.at(vm_id("a")).host = {"wh1"};
  next.run(5s);
  const Json off = status(next)["shut_off"];
  REQUIRE(off.size() == 1);
  CHECK(off[0]["host"] == "wh1");
}

TEST_CASE("hands: an operator starts a VM on a sleeping host: the host is woken first") {
  World world = with_active_vm(Duration{});
  world.shut_off("a");
  REQUIRE(world.run_until([&] { return asleep(world); }));
  world.give(input::StartAsked{vm_id("a"), {"s1"}});
  SUBCASE("it starts") {
    REQUIRE(world.run_until([&] { return world.vms.contains(vm_id("a")); }, 20s));
    world.run(1s);
    CHECK(world.witness.pool().vms.at(vm_id("a")).actor.host() == HostId{"s1"});
  }
  SUBCASE("somebody starts it elsewhere meanwhile: not started twice") {
    world.start("a", "wh1");
    CHECK(world.run_until([&] { return world.count("a", ReasonCode::not_started) == 1; }, 20s));
    CHECK(world.vm("a").host == HostId{"wh1"});
  }
  SUBCASE("somebody starts it where it is defined, too, and no news of this comes") {
    world.off.at(vm_id("a")).host = {"wh1"};
    world.give(input::News{{{"wh1"}, vm_id("a"), ports::News::changed}});
    world.run(1s);
    world.vms[vm_id("a")] = {.name = "a", .host = {"wh1"}};
    CHECK(world.run_until([&] { return world.count("a", ReasonCode::not_started) == 1; }, 20s));
  }
  SUBCASE("the host does not wake: said, and not tried for ever") {
    world.host("s1").wakes = false;
    CHECK(world.run_until([&] { return world.count("a", ReasonCode::not_started) == 1; }, 10min));
    world.run(30min);
    CHECK(world.count("a", ReasonCode::not_started) == 1);
    CHECK_FALSE(world.vms.contains(vm_id("a")));
  }
  world.witness.check_replays();
}

TEST_CASE("hands: a host in maintenance is switched off just when nemuri asks it for a VM") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  world.off.at(vm_id("a")).host = {"wh1"};  // defined there, too
  world.give(input::News{{{"wh1"}, vm_id("a"), ports::News::changed}});
  world.give(input::MaintenanceAsked{{"wh1"}, true});
  world.run(1s);
  world.host("wh1").reachable = false;
  world.give(input::StartAsked{vm_id("a"), {"s1"}});
  world.run(1s);
  world.give(input::Unlinked{{"wh1"}, "gone"});
  REQUIRE(world.run_until([&] { return world.state("wh1") == HostState::silent; }, 20s));
  CHECK(status(world)["shut_off"][0]["start"] == "nemuri start a");
}

TEST_CASE("hands: a host in maintenance falls silent with a VM: not started twice, by nobody") {
  World world = with_active_vm();
  world.give(input::MaintenanceAsked{{"s1"}, true});
  world.run(200ms);
  World next{world.settings()};
  next.kept_records = world.kept_records;
  next.vms = world.vms;
  next.host("s1").reachable = next.host("s1").up = false;
  next.run(1min);
  next.give(
      input::LookDone{{"wh1"},
                      vm_id("a"),
                      {{.vm = vm_id("a"), .state = ports::DomainState::shut_off, .name = "a"}}});
  next.run(200ms);
  REQUIRE(next.state("s1") == HostState::silent);
  const Json off = status(next)["shut_off"];
  REQUIRE(off.size() == 1);
  CHECK(off[0].value("why_not", std::string{}).starts_with("it ran on s1 when"));
  CHECK(silent_host_of(next.witness.pool(), "a") == HostId{"s1"});
}

TEST_CASE("hands: saved memory that is old: the next controller knows, too") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  world.give(memory_on_s1(ports::Ending::saved));
  world.start("a", "wh1");
  world.run(1s);
  world.stop("a");  // its definition there is gone
  world.run(1s);
  CHECK(world.kept_records.at({"s1"}).saved_memory(vm_id("a")) == SavedMemory::outdated);
}

TEST_CASE("hands: two hosts define a VM, and it ended unseen: only the right one is offered") {
  World world = with_active_vm();  // on s1
  const auto defined = [](const char* host) {
    return input::LookDone{
        {host},
        vm_id("a"),
        {{.vm = vm_id("a"), .state = ports::DomainState::shut_off, .name = "a"}}};
  };
  bool seen_running = true;
  SUBCASE("a controller saw it run on s1") {
    world.give(defined("wh1"));
    world.run(1s);
    world.stop("a");
    world.run(1s);
  }
  SUBCASE("nobody knows") {
    seen_running = false;
  }
  World next{world.settings()};
  if (seen_running) next.kept_records = world.kept_records;
  next.off[vm_id("a")] = {.name = "a", .host = {"wh1"}};
  next.run(5s);
  next.give(defined("s1"));
  next.run(1s);
  const Json off = status(next)["shut_off"];
  REQUIRE(off.size() == 1);
  CHECK(off[0].contains("start") == seen_running);
  if (seen_running) CHECK(off[0]["host"] == "s1");
}

TEST_CASE("hands: old saved memory was removed, which libvirt does not report: started") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  world.give(memory_on_s1(ports::Ending::destroyed));
  world.run(1s);
  REQUIRE(status(world)["shut_off"][0].value("why_not", std::string{}).find("old saved memory") !=
          std::string::npos);
  world.give(input::StartAsked{vm_id("a"), {"s1"}});
  CHECK(world.run_until([&] { return world.vms.contains(vm_id("a")); }, 10s));
}

TEST_CASE("hands: somebody migrates a VM just before nemuri does: it was migrated, not stopped") {
  World world = with_active_vm();
  world.vm("a").mcores = 50;
  REQUIRE(
      world.run_until([&] { return world.witness.pool().migration_of(vm_id("a")) != nullptr; }));
  world.give(input::News{{{"s1"}, vm_id("a"), ports::News::stopped_migrated}});
  world.run(100ms);
  CHECK(world.witness.pool().vms.at(vm_id("a")).migrated_away);
}

TEST_CASE("survey: a host shows CPUs of VMs that nobody has: not kept") {
  World world = quiet_world(1);
  world.run(1s);
  ports::Survey survey;
  survey.cpus.push_back({.id = {"c1"}, .xml = "<cpu/>"});
  world.give(input::Surveyed{{"wh1"}, survey});
  world.run(1s);
  CHECK(world.witness.pool().cpus.empty());
}

TEST_CASE("hands: libvirt needs long for a start: that is no failure, unless it never ends") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  const auto off = [&] { return status(world)["shut_off"][0]; };
  world.start_takes = 1min;
  SUBCASE("it ends") {}
  SUBCASE("it never ends") {
    world.start_takes = 24h;
  }
  const bool ends = world.start_takes < 1h;
  world.give(input::StartAsked{vm_id("a"), {"s1"}});
  world.run(50s);
  CHECK(off()["why_not"] == "libvirt still starts it");
  world.run(3min);
  CHECK(world.witness.pool().vms.contains(vm_id("a")) == ends);
  CHECK(world.count("a", ReasonCode::not_started) == (ends ? 0 : 1));
  CHECK(world.witness.pool().hosts.at({"s1"}).to_start.empty());
  world.witness.check_replays();
}

TEST_CASE("hands: a VM on a host in maintenance is not started") {
  World world = with_active_vm();
  world.shut_off("a");
  world.run(1s);
  world.give(input::MaintenanceAsked{{"s1"}, true});
  world.run(1s);
  const Json off = status(world)["shut_off"][0];
  CHECK_FALSE(off.contains("start"));
  CHECK(off["why_not"].get<std::string>().find("is in maintenance") != std::string::npos);
  world.give(input::StartAsked{vm_id("a"), {"s1"}});  // asked for just before
  world.run(5s);
  CHECK(world.count("a", ReasonCode::not_started) == 1);
  CHECK(world.starts + world.most_starts == 0);
}

TEST_CASE("hands: an operator starts many VMs at once: libvirt gets one after the other") {
  World world = with_active_vm();
  for (const char* vm : {"c", "d", "e"}) {
    world.add(vm, "wh1", 50);
    world.shut_off(vm);
  }
  world.run(2s);
  for (const char* vm : {"c", "d", "e"})
    world.give(input::StartAsked{vm_id(vm), {"wh1"}});
  CHECK(world.run_until([&] { return world.vms.size() == 5; }, 10s));
  CHECK(world.most_starts == 1);
}

TEST_CASE("hands: an operator starts a VM that sleeps on another host: that host is asked first") {
  World world = quiet_world(2);
  Settings settings = world.settings();
  settings.power.after_hand = 10s;
  world.set(settings);
  for (const char* host : {"s1", "s2"}) {
    world.shut_off("a");
    world.come_up({host});
    REQUIRE(world.run_until([&] { return world.state(host) == HostState::awake; }, 20s));
    world.start("a", host);
    world.run(1s);
  }
  world.shut_off("a");
  REQUIRE(world.run_until([&] { return asleep(world) && world.state("s2") == HostState::asleep; }));
  bool runs_on_s1 = false;
  SUBCASE("it runs there, as somebody started it just as that host fell asleep") {
    world.start("a", "s1");
    runs_on_s1 = true;
  }
  SUBCASE("it does not run there") {}
  SUBCASE("that host is in maintenance, so nobody can ask it") {
    world.give(input::MaintenanceAsked{{"s1"}, true});
  }
  world.give(input::StartAsked{vm_id("a"), {"s2"}});
  world.run(100ms);
  CHECK(status(world)["shut_off"][0]["start"] == "nemuri start a");  // somebody may ask once more
  REQUIRE(world.run_until([&] { return world.witness.pool().vms.contains(vm_id("a")); }, 30s));
  world.run(1s);
  CHECK(world.vm("a").host == HostId{runs_on_s1 ? "s1" : "s2"});
  CHECK(world.count("a", ReasonCode::not_started) == (runs_on_s1 ? 1 : 0));
  world.witness.check_replays();
}

TEST_CASE("hands: a move of ours is no sign of a person") {
  World world = with_active_vm();
  world.vm("a").mcores = 50;
  REQUIRE(world.run_until([&] { return world.parked("a"); }, 2min));
  CHECK(world.run_until([&] { return asleep(world); }, 1min));
}

TEST_CASE("hands: the record of a host with many definitions is written late, but completely") {
  World world = quiet_world(1);
  const auto define = [&](std::uint64_t n) {
    world.give(input::LookDone{
        {"wh1"}, VmId{1, n}, {{.vm = VmId{1, n}, .state = ports::DomainState::shut_off}}});
  };
  for (std::uint64_t n = 0; n < 500; ++n)
    define(n);
  world.run(100ms);
  define(500);
  world.run(4s);
  CHECK(world.kept_records.at({"wh1"}).shut_off().size() == 500);
  world.run(2s);
  CHECK(world.kept_records.at({"wh1"}).shut_off().size() == 501);
  world.witness.check_replays();
}

TEST_CASE("hands: a host claims the boot of one that sleeps: the sleeping one keeps it") {
  World world = world_of_people();
  world.give(input::HostWanted{{"s1"}});
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::awake; }));
  world.give(input::Linked{{"s1"}, {}, "its machine"});
  world.give(input::HostReleased{{"s1"}});
  REQUIRE(world.run_until([&] { return asleep(world); }));
  ports::HostHello claim = *world.seen("wh1").hello;
  claim.boot = world.seen("s1").hello->boot;
  world.give(input::Hello{{"wh1"}, claim});
  world.run(100ms);
  CHECK(world.count("wh1", ReasonCode::same_machine) == 1);
}
