// nemuri create, start and stop, as the reconciler carries them out.
#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "actors/views/explanation.h"
#include "actors/views/status.h"
#include "tests/actors/pools.h"
#include "tests/actors/requests.h"

using namespace actors;

namespace {

constexpr Kib kTwoGib{2 * 1024 * 1024};

/// Each host has room for two VMs, beside its huge pages. `a` and `b` run on h1, and the other
/// hosts sleep.
World small_hosts(int hosts, std::vector<VmRule> rules = {}, Kib huge_pages = {}) {
  Settings settings{.rules = std::move(rules)};
  settings.power.wake_test = WakeTestMode::off;
  for (int n = 1; n <= hosts; ++n)
    settings.hosts.push_back({.name = {"h" + std::to_string(n)}, .wake_methods = {"wol"}});
  World world{settings};
  const Kib ordinary{5 * 1024 * 1024};
  for (const HostConfig& host : settings.hosts) {
    drivers::sim::HostModel& hardware = world.hardware(host.name.text);
    hardware.memory = ordinary + huge_pages;
    if (huge_pages > Kib{})
      hardware.layout = ports::MemoryLayout{{{0, {}, ordinary}, {0, {2'048}, huge_pages}}, {2'048}};
  }
  world.add("a", "h1", 50);
  world.add("b", "h1", 50);
  world.run(1min);
  return world;
}

/// The host that was chosen, or why there is none.
std::string create(World& world, const std::string& name, const std::string& on = "") {
  const auto decision = requests::decide(world, api::Create{{{}, {}, {on}}},
                                         ports::VmRequirements{vm_id(name), name, kTwoGib, "kvm"});
  if (!decision.ok()) return decision.error().detail;
  world.give(decision.value().inputs.at(0));
  world.run(100ms);
  return decision.value().answer.host.value().text;
}

void start_third_on_h1(World& world) {
  world.define("c", "h1");
  world.run(1s);
  world.give(input::StartAsked{vm_id("c"), {"h1"}});
}

}  // namespace

TEST_CASE("create: while a host wakes, its memory and the name are kept for the new VM") {
  World world = small_hosts(2);
  CHECK(create(world, "c") == "h2");
  CHECK(create(world, "c") == "c exists already on h2");
  CHECK(create(world, "d") == "h2");
  CHECK(create(world, "e").starts_with("no host"));
  world.run(20s);
  CHECK(world.count("c", ReasonCode::start_done) == 1);
  CHECK(world.count("d", ReasonCode::start_done) == 1);
  world.check_replays();
}

TEST_CASE("create: follows the rules") {
  World world = small_hosts(3, {{.vms = {"c"}, .hosts = {"h3"}}});
  CHECK(create(world, "c", "h2") == "h2: may not run on h2, by the rule \"c: only on h3\"");
  CHECK(create(world, "c") == "h3");
}

TEST_CASE("start: on a full host, another VM leaves first") {
  World world = small_hosts(2);
  start_third_on_h1(world);
  REQUIRE(world.run_until([&] { return world.acts(ports::DomainAct::start) > 0; }, 1min));
  CHECK(world.seen("h1").use.residents.size() == 1);
  world.run(5min);
  CHECK(world.count("c", ReasonCode::start_needs_room) == 1);  // it keeps waiting while h2 wakes
  CHECK(world.count("c", ReasonCode::start_done) == 1);
  CHECK(world.migrations().size() == 1);
  world.check_replays();
}

TEST_CASE("start: refused if no VM can leave the full host") {
  World world = small_hosts(1);
  start_third_on_h1(world);
  world.run(1min);
  CHECK(world.count("c", ReasonCode::not_started) == 1);
  CHECK(world.acts(ports::DomainAct::start) == 0);
}

TEST_CASE("stop: a move that has not begun is called off, and the guest has time to shut down") {
  World world = small_hosts(2);
  world.give(input::MaintenanceAsked{{"h1"}, true});
  REQUIRE(world.run_until([&] { return world.leaves("a") || world.leaves("b"); }));
  const std::string vm = world.leaves("a") ? "a" : "b";
  world.give(input::StopAsked{vm_id(vm)});
  world.run(4min);
  CHECK(world.acts(ports::DomainAct::shut_down) == 1);
  CHECK(world.place(vm) == "h1");
  world.run(2min);
  CHECK(world.place(vm) == "h2");
  world.check_replays();
}

TEST_CASE("stop: `nemuri migrate` is refused meanwhile, because a loss would start the VM again") {
  World world = small_hosts(2);
  const auto may_move = [&] { return requests::decide(world, api::Migrate{{}, "a", {"h2"}}).ok(); };
  CHECK(may_move());
  world.give(input::StopAsked{vm_id("a")});
  CHECK_FALSE(may_move());
}

TEST_CASE("start and stop: libvirt gets the VM's name, because a rename may have gone unnoticed") {
  World world = small_hosts(2);
  world.give(input::StopAsked{vm_id("a")});
  CHECK(world.effects<effect::Act>().back().name == "a");
  start_third_on_h1(world);
  world.run(10min);
  CHECK(world.effects<effect::Act>().back().name == "c");
}

TEST_CASE("start: if other programs leave no room for the VM, no VM moves away in vain") {
  World world = small_hosts(2);
  world.give(input::StopAsked{vm_id("a")});
  world.run(1min);
  world.host("h1").programs = kTwoGib;
  world.define("c", "h1", 3);
  world.run(2s);
  world.give(input::StartAsked{vm_id("c"), {"h1"}});
  world.run(5min);
  CHECK(world.count("c", ReasonCode::not_started) == 1);
  CHECK(world.count("b", ReasonCode::makes_room) == 0);
}

TEST_CASE("start: huge pages do not count as other programs, even after their VM has stopped") {
  World world = small_hosts(2, {}, {4 * 1024 * 1024});
  world.run(5s);
  start_third_on_h1(world);
  world.run(5min);
  CHECK(world.count("c", ReasonCode::start_done) == 1);
}

TEST_CASE("stop: if libvirt refuses, the VM may move again at once") {
  World world = small_hosts(2);
  world.give(input::StopAsked{vm_id("a")});
  world.give(input::ActDone{
      {"h1"}, vm_id("a"), ports::DomainAct::shut_down, {{reactor::Errc::refused, "no"}}});
  world.give(input::MaintenanceAsked{{"h1"}, true});
  world.run(1min);
  CHECK(world.count("a", ReasonCode::not_stopped) == 1);
  CHECK(world.place("a") == "h2");
}

TEST_CASE("stop: a VM that migrates gets no shutdown") {
  World world = small_hosts(2);
  world.give(input::MoveAsked{vm_id("a"), {"h2"}});
  REQUIRE(world.run_until([&] { return world.vm_state("a") == VmState::moving; }));
  world.give(input::StopAsked{vm_id("a"), false});
  world.run(1min);
  CHECK(world.effects<effect::Act>().empty());
}

TEST_CASE("create: a silent host does not prevent it, unless it had such a VM") {
  World world = small_hosts(3);
  world.cut_off("h1");
  world.give(input::Disconnected{{"h1"}, "gone"});
  REQUIRE(world.run_until([&] { return world.state("h1") == HostState::unreachable; }));
  CHECK(create(world, "a") == "a exists already on h1");
  CHECK(create(world, "c") == "h2");
  world.run(20s);
  CHECK(world.count("c", ReasonCode::start_done) == 1);
}

TEST_CASE("stop: another domain with the UUID of a VM does not take its place") {
  World world = small_hosts(2);
  const input::StatusRead junk{
      {"h2"},
      vm_id("a"),
      {{.vm = vm_id("a"), .state = ports::DomainState::running, .name = "junk"}}};
  world.give(junk);
  world.run(100ms);  // h1 answers that it still runs the VM
  world.give(junk);
  world.run(100ms);
  CHECK(requests::decide(world, api::Stop{{}, "a"})
            .error()
            .detail.starts_with("it runs on h1 and on h2"));
}

TEST_CASE("stop: a VM that is named like the UUID of another: neither is stopped by this word") {
  World world = small_hosts(2);
  const std::string word = vm_id("a").text();
  REQUIRE(requests::decide(world, api::Stop{{}, word}).ok());
  const ports::DomainStatus junk{
      .vm = vm_id("junk"), .state = ports::DomainState::running, .name = word};
  world.give(input::StatusRead{{"h2"}, junk.vm, junk});
  REQUIRE_FALSE(requests::decide(world, api::Stop{{}, word}).ok());
  CHECK(requests::decide(world, api::Stop{{}, word}).error().detail.ends_with(junk.vm.text()));
}

TEST_CASE("maintenance: VMs that belong together go to a host with room for all of them") {
  World world = small_hosts(3, {{.vms = {"a", "b"}, .together = true}});
  REQUIRE(create(world, "c") == "h2");
  world.run(1min);
  world.give(input::MaintenanceAsked{{"h1"}, true});
  world.run(1min);
  CHECK(world.place("a") == "h3");
  CHECK(world.place("b") == "h3");
}

TEST_CASE("maintenance: VMs that belong together go to a host that can run each of them") {
  for (const char* picky : {"a", "b"}) {
    World world = small_hosts(
        3, {{.vms = {"a", "b"}, .together = true}, {.vms = {picky}, .hosts = {"h1", "h3"}}});
    world.give(input::MaintenanceAsked{{"h1"}, true});
    world.run(2min);
    CHECK(world.place("a") == "h3");
    CHECK(world.place("b") == "h3");
    CHECK(world.migrations().size() == 2);
  }
}

TEST_CASE("maintenance: a VM waits for a partner that cannot move yet") {
  for (const char* held : {"a", "b"}) {
    World world = small_hosts(2, {{.vms = {"a", "b"}, .together = true}});
    const Inhibitor backup{.id = {.vm = vm_id(held), .name = "backup"}};
    world.give(input::InhibitAsked{backup});
    world.give(input::MaintenanceAsked{{"h1"}, true});
    world.run(5min);
    CHECK(world.migrations().empty());
    CHECK(world.count("h1", ReasonCode::partner_stays) == 1);
    world.give(input::InhibitEnded{backup.id});
    world.run(2min);
    CHECK(world.place("a") == "h2");
    CHECK(world.place("b") == "h2");
  }
}

TEST_CASE("start: refused while somebody starts the VM on a host that has no definition of it") {
  World world = small_hosts(2);
  world.come_up("h2");
  world.define("c", "h2");
  world.run(5s);
  world.sim().appear(world.host_at("h1"), world.vm_at("c"), ports::DomainState::paused_migrating);
  world.give(input::StartAsked{vm_id("c"), {"h2"}});
  world.run(5s);
  CHECK(world.count("c", ReasonCode::not_started) == 1);
  CHECK(world.acts(ports::DomainAct::start) == 0);
}

TEST_CASE(
    "status: a VM of which only an incomplete copy is left is listed, and cannot be started") {
  World world = small_hosts(2);
  const std::size_t host = world.host_at("h1"), vm = world.vm_at("a");
  world.run_without_controller(1s);
  world.sim().lose(vm);
  world.sim().set_state(host, vm, ports::DomainState::paused_postcopy_failed, true);
  world.run(30s);
  const Json listed = to_json(status_of(world.now(), world.reconciler()))["shut_off"];
  REQUIRE(listed.size() == 1);
  CHECK(listed[0]["name"] == "a");
  CHECK(listed[0].value("why_not", "").starts_with("h1 has a copy of it"));
}

namespace {

/// What the status and `nemuri explain` say about `c`. Both must agree.
std::string c_waits(const World& world) {
  const std::string why =
      to_json(status_of(world.now(), world.reconciler()))["shut_off"][0]["waits"]["why"];
  CHECK(explanation_of(world.now(), world.reconciler(), "c").value().lines.at(0).why == why);
  return why;
}

World with_room_for_c() {
  World world = small_hosts(2);
  world.stop("b");
  world.define("c", "h1");
  world.run(1s);
  return world;
}

}  // namespace

TEST_CASE("start: waits for the lock of a dead host, and says so once") {
  World world = with_room_for_c();
  world.vm("c").locked = true;
  world.host("h1").start_takes = 12s;
  world.give(input::StartAsked{vm_id("c"), {"h1"}});
  world.run(90s);
  CHECK(c_waits(world).starts_with("waits up to 6 min 0 s for the lock of a disk"));
  world.vm("c").locked = false;
  world.run(40s);
  CHECK(world.place("c") == "h1");
  CHECK(world.count("c", ReasonCode::start_locked) == 1);
  CHECK(world.count("c", ReasonCode::start_slow) == 1);
  world.check_replays();
}

TEST_CASE("start: a lock that stays ends the start with libvirt's words, and delays no other VM") {
  World world = with_room_for_c();
  world.define("d", "h1", 0);
  world.run(1s);
  world.vm("c").locked = true;
  for (const char* vm : {"c", "d"})
    world.give(input::StartAsked{vm_id(vm), {"h1"}});
  world.run(30s);
  CHECK(world.place("d") == "h1");
  world.run(6min);
  CHECK(world.changes("c").back().reason.code == ReasonCode::not_started);
  CHECK(world.changes("c").back().reason.detail.ends_with("\"Failed to get lock\""));
}

TEST_CASE("start: says that it waits for another host that boots") {
  World world = with_room_for_c();
  world.fail("h2", FaultKind::wake_never);
  world.give(input::HostWanted{{"h2"}});
  world.give(input::StartAsked{vm_id("c"), {"h1"}});
  world.run(20s);
  CHECK(c_waits(world).starts_with("waits until h2 is awake, and shows"));
  CHECK(world.count("c", ReasonCode::start_awaits_other) == 1);
}

TEST_CASE("create: the status shows the new VM while its host boots") {
  World world = small_hosts(2);
  world.fail("h2", FaultKind::wake_never);
  REQUIRE(create(world, "c") == "h2");
  const Json vm = to_json(status_of(world.now(), world.reconciler()))["shut_off"][0];
  CHECK(vm["name"] == "c");
  CHECK(vm["waits"]["why"] == "waits until h2 is awake");
}

TEST_CASE("migrate: says that it waits for its target's boot") {
  World world = small_hosts(2);
  world.fail("h2", FaultKind::wake_never);
  world.give(input::MoveAsked{vm_id("a"), {"h2"}});
  world.run(5s);
  CHECK(to_text(world.changes("a").back().reason) == "waits until h2 is awake");
  CHECK(vm_status(world.now(), world.reconciler(), vm_id("a")).waits.value().why ==
        "waits until h2 is awake");
}
