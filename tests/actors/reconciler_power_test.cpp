// Wake tests, the reserve, records of wakes: in a whole pool.
#include "actors/policy/reserve.h"
#include "tests/actors/pools.h"

using namespace actors;

namespace {

Settings proving(int servers) {
  Settings out = pool_of(1, servers);
  out.power.wake_test = WakeTestMode::required;
  for (HostConfig& host : out.hosts) {
    host.may_sleep = host.name.text != "wh1";
    host.wake_methods = {"wol", "ipmi"};
  }
  return out;
}

World with_vm(const Settings& settings) {
  World world{settings};
  add_pair(world);
  return world;
}

bool all_asleep(const World& world, int servers) {
  for (int i = 1; i <= servers; ++i)
    if (world.state("s" + std::to_string(i)) != HostState::asleep) return false;
  return true;
}

std::vector<std::string> asleep_or_on_the_way(const World& world) {
  std::vector<std::string> out;
  for (const auto& [id, host] : world.pool().hosts)
    if (host.actor.state() != HostState::awake && host.actor.state() != HostState::unreachable)
      out.push_back(id.text);
  return out;
}

/// s1 loses power while it sleeps.
void boots_when_woken(World& world) {
  REQUIRE(world.run_until([&] { return world.wakes("s1") > 0; }, 60s));
  world.fail("s1", FaultKind::host_crash);
  world.run(5s);
  world.mend("s1", FaultKind::host_crash);
}

}  // namespace

TEST_CASE(
    "wake test: a fresh pool: each empty host shows that it wakes, one at a time, then sleeps") {
  World world = with_vm(proving(3));
  std::size_t most_before_all_passed = 0;
  REQUIRE(world.run_until(
      [&] {
        const bool all = world.count("s1", ReasonCode::wake_test_passed) +
                             world.count("s2", ReasonCode::wake_test_passed) +
                             world.count("s3", ReasonCode::wake_test_passed) ==
                         3;
        if (!all && world.count("s1", ReasonCode::wake_test_passed) == 0)
          most_before_all_passed =
              std::max(most_before_all_passed, asleep_or_on_the_way(world).size());
        return all && all_asleep(world, 3);
      },
      5min));
  CHECK(most_before_all_passed == 1);
  for (const char* host : {"s1", "s2", "s3"}) {
    CHECK(world.count(host, ReasonCode::wake_test_passed) == 1);
    CHECK(world.seen(host).actor.record().woken() == 1);
    CHECK(world.seen(host).actor.record().sleeps() == 2);
    CHECK(world.saved_record(host).record.woken() == 1);
  }
  world.check_replays();
}

TEST_CASE("wake test: what is kept of an earlier controller counts: no test") {
  World world = with_vm(proving(2));
  REQUIRE(world.run_until(
      [&] {
        return all_asleep(world, 2) && world.count("s1", ReasonCode::wake_test_passed) == 1 &&
               world.count("s2", ReasonCode::wake_test_passed) == 1;
      },
      5min));
  world.run_without_controller(1s);
  for (const char* host : {"s1", "s2"})
    world.sim().resume(world.host_at(host));
  world.run_without_controller(10s);
  REQUIRE(world.run_until([&] { return all_asleep(world, 2); }, 60s));
  CHECK(world.count("s1", ReasonCode::wake_test_started) == 0);
  CHECK(world.count("s2", ReasonCode::wake_test_started) == 0);
}

TEST_CASE(
    "wake test: it does not wake: faulty, and never put to sleep for good; the next one's turn") {
  World world = with_vm(proving(2));
  world.fail("s1", FaultKind::wake_never);
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::faulty; }, 10min));
  CHECK(world.seen("s1").actor.record().reliability_pct() == 0);
  REQUIRE(world.run_until(
      [&] {
        return world.state("s2") == HostState::asleep &&
               world.count("s2", ReasonCode::wake_test_passed) == 1;
      },
      5min));
}

TEST_CASE(
    "wake test: a VM that needs the host meanwhile: it is woken for it, which proves as much") {
  World world = with_vm(proving(1));
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::asleep; }, 60s));
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.out("a"); }, 2min));
  CHECK(world.seen("s1").actor.record().proven(world.now(), world.settings().power));
}

TEST_CASE(
    "wake test: asked for by an operator: proven or not, awake or asleep; who can't says why") {
  Settings settings = proving(2);
  settings.power.wake_test = WakeTestMode::off;
  World world = with_vm(settings);
  REQUIRE(world.run_until([&] { return all_asleep(world, 2); }, 60s));
  world.run(world.settings().power.wake_test_sleep);
  world.give(input::WakeTestAsked{{{"s1"}, {"wh1"}}});
  world.run(200ms);
  CHECK(world.state("s1") == HostState::waking);
  CHECK(world.count("wh1", ReasonCode::wake_test_impossible) == 1);
  REQUIRE(
      world.run_until([&] { return world.count("s1", ReasonCode::wake_test_passed) == 1; }, 60s));
  world.give(input::WakeTestAsked{{HostId{"s1"}, HostId{"s2"}}});
  REQUIRE(world.run_until(
      [&] {
        return world.count("s1", ReasonCode::wake_test_passed) == 2 &&
               world.count("s2", ReasonCode::wake_test_passed) == 1;
      },
      5min));
}

TEST_CASE("wake test: an operator can ask for it on the reserve, which is awake again afterwards") {
  Settings settings = proving(1);
  settings.power.wake_test = WakeTestMode::off;
  settings.power.reserve = 1;
  World world = with_vm(settings);
  world.run(1min);
  REQUIRE(world.state("s1") == HostState::awake);
  world.give(input::WakeTestAsked{{{"s1"}}});
  CHECK(
      world.run_until([&] { return world.count("s1", ReasonCode::wake_test_passed) == 1; }, 2min));
  world.run(1min);
  CHECK(world.state("s1") == HostState::awake);
}

TEST_CASE("wake test: a maintenance ends it, so that the next host is tested") {
  World world = with_vm(proving(2));
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::asleep; }, 60s));
  world.give(input::MaintenanceAsked{{"s1"}, true});
  CHECK(
      world.run_until([&] { return world.count("s2", ReasonCode::wake_test_passed) == 1; }, 2min));
  CHECK(world.count("s1", ReasonCode::wake_test_impossible) == 1);
}

TEST_CASE("wake test: a pause ends the wait for it, but a start on another host does not") {
  World world = with_vm(proving(2));
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::asleep; }, 60s));
  world.give(input::WakeTestAsked{{{"s2"}}});
  world.shut_off("a");
  world.run(500ms);
  world.cut_off("s2");  // so that it takes a while to say whether the VM runs there
  world.give(input::StartAsked{vm_id("a"), {"wh1"}});
  world.run(500ms);
  world.cut_off("s2", false);
  world.run(2s);
  CHECK(world.count("s2", ReasonCode::wake_test_impossible) == 0);
  world.pause();
  world.run(1s);
  CHECK(world.count("s2", ReasonCode::wake_test_impossible) == 1);
}

TEST_CASE("wake test: it comes up in another boot: no proof, told, and not tested again at once") {
  World world = with_vm(proving(1));
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::asleep; }, 60s));
  boots_when_woken(world);
  REQUIRE(
      world.run_until([&] { return world.count("s1", ReasonCode::wake_test_failed) == 1; }, 60s));
  CHECK_FALSE(world.seen("s1").actor.record().proven(world.now(), world.settings().power));
  world.run(world.settings().power.max_backoff - 1s);
  CHECK(world.count("s1", ReasonCode::wake_test_started) == 1);
  CHECK(world.state("s1") == HostState::awake);
  REQUIRE(
      world.run_until([&] { return world.count("s1", ReasonCode::wake_test_passed) == 1; }, 60s));
}

TEST_CASE("wake test: it wakes too early: no proof, it stays awake, and the next host is tested") {
  World world = with_vm(proving(2));
  const auto& s1 = world.sim().hosts()[world.host_at("s1")];
  REQUIRE(world.run_until([&] { return s1.power == drivers::sim::HostPower::asleep; }, 60s));
  SUBCASE("before nemuri knows that it sleeps") {}
  SUBCASE("after nemuri knows it") {
    REQUIRE(world.run_until([&] { return world.state("s1") == HostState::asleep; }, 60s));
  }
  world.come_up("s1");
  world.run(world.settings().power.max_backoff - 1s);
  CHECK(world.count("s1", ReasonCode::wake_test_failed) == 1);
  CHECK(world.count("s1", ReasonCode::wake_test_started) == 1);
  CHECK(world.count("s2", ReasonCode::wake_test_passed) == 1);
  CHECK(
      world.run_until([&] { return world.count("s1", ReasonCode::wake_test_passed) == 1; }, 2min));
}

TEST_CASE("dead man: an order to sleep says when the host's own clock wakes it") {
  for (const Duration max_sleep : {Duration{0}, Duration{12h}}) {
    Settings settings = pool_of(1, 1);
    settings.power.max_sleep = max_sleep;
    World world = with_vm(settings);
    REQUIRE(world.run_until([&] { return world.state("s1") == HostState::asleep; }, 60s));
    CHECK(world.commands("s1").front().command.wake_after ==
          (max_sleep == Duration{0} ? std::nullopt : std::optional{max_sleep}));
  }
}

TEST_CASE("reserve: so many empty server nodes stay awake, and are woken again when one is used") {
  Settings settings = pool_of(1, 3);
  settings.hosts[0].may_sleep = false;
  settings.power.reserve = 1;
  World world = with_vm(settings);
  const auto awake_and_empty = [&] {
    int out = 0;
    for (const char* host : {"s1", "s2", "s3"})
      if (world.state(host) == HostState::awake && Pool::needed_by(world.seen(host)) == 0) ++out;
    return out;
  };
  REQUIRE(world.run_until(
      [&] {
        return world.state("s2") == HostState::asleep && world.state("s3") == HostState::asleep;
      },
      60s));
  CHECK(awake_and_empty() == 1);
  world.run(5min);
  CHECK(awake_and_empty() == 1);
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.out("a"); }, 60s));
  CHECK(world.place("a") == "s1");
  REQUIRE(world.run_until([&] { return awake_and_empty() == 1; }, 60s));
  CHECK(world.count("s2", ReasonCode::reserve_wanted) == 1);
  world.check_replays();
}

TEST_CASE("never_sleep: by name or label, whatever may_sleep says") {
  Settings settings = pool_of(1, 3);
  settings.hosts[2].labels = {"nfs"};
  settings.power.never_sleep = {"nfs", "s1"};
  World world = with_vm(settings);
  world.run(60s);
  CHECK(world.state("s1") == HostState::awake);
  CHECK(world.state("s2") == HostState::awake);
  CHECK(world.state("s3") == HostState::asleep);
}

TEST_CASE("maintenance: a host that is off or asleep is not woken, whoever needs one") {
  Settings settings = pool_of(1, 2);
  settings.power.max_sleep = 0s;  // a host with an alarm is woken once: see poweroff_test.cpp
  World world{settings};
  add_pair(world);
  REQUIRE(world.run_until([&] { return all_asleep(world, 2); }, 60s));
  const auto before = world.wakes("s1");
  world.give(input::MaintenanceAsked{{"s1"}, true});
  world.load("a", 950);
  REQUIRE(world.run_until([&] { return world.out("a"); }, 60s));
  CHECK(world.place("a") == "s2");
  CHECK(world.wakes("s1") == before);
  world.check_replays();
}

TEST_CASE("maintenance: an idle VM that no warehouse node may take moves to another server node") {
  Settings settings = paper_pool_of(1, 2);
  settings.rules = {{.vms = {"a"}, .hosts = {"s1", "s2"}}};
  World world{settings};
  world.add("a", "s1", 50);
  REQUIRE(world.run_until([&] { return world.count("a", ReasonCode::forbidden) == 1; }));
  world.give(input::MaintenanceAsked{{"s1"}, true});
  CHECK(world.run_until([&] { return world.place("a") == "s2"; }, 2min));
  world.check_replays();
}

TEST_CASE("maintenance: a host that did not wake for its operator is not woken during its repair") {
  World world{pool_of(1, 2)};
  REQUIRE(world.run_until([&] { return all_asleep(world, 2); }, 60s));
  world.fail("s1", FaultKind::wake_never);
  world.give(input::HostWanted{{"s1"}});
  REQUIRE(world.run_until([&] { return world.state("s1") == HostState::faulty; }));
  world.give(input::MaintenanceAsked{{"s1"}, true});
  const auto before = world.wakes("s1");
  world.run(10min);
  CHECK(world.wakes("s1") == before);
  CHECK(world.state("s1") == HostState::asleep);
}

TEST_CASE(
    "maintenance: a host that its operator switches off is not woken, though nobody can tell") {
  Settings settings = pool_of(1, 2);
  settings.hosts[0].wake_methods = {"wol"};
  World world{settings};
  world.add("a", "wh1", 100);
  REQUIRE(world.run_until([&] { return all_asleep(world, 2); }, 60s));
  world.host("wh1").tells_power = false;
  SUBCASE("in maintenance") {
    world.give(input::MaintenanceAsked{{"wh1"}, true});
    REQUIRE(world.run_until([&] { return world.out("a"); }, 120s));
    world.fail("wh1", FaultKind::host_crash);
    world.run(120s);
    CHECK(world.wakes("wh1") == 0);
  }
  SUBCASE("otherwise it is") {
    world.fail("wh1", FaultKind::host_crash);
    world.run(120s);
    CHECK(world.wakes("wh1") > 0);
  }
}

TEST_CASE("maintenance: the host's VMs leave, none comes, and it stays awake until it is over") {
  World world{pool_of(1, 2)};
  world.add("a", "wh1", 100);
  world.add("b", "wh1", 80);
  REQUIRE(world.run_until([&] { return all_asleep(world, 2); }, 60s));
  world.give(input::MaintenanceAsked{{"wh1"}, true});
  REQUIRE(world.run_until([&] { return world.out("a") && world.out("b"); }, 120s));
  world.run(60s);
  CHECK(world.state("wh1") == HostState::awake);
  CHECK(world.place("a") != "wh1");
  CHECK(world.place("b") != "wh1");
  world.give(input::MaintenanceAsked{{"wh1"}, false});
  CHECK(world.run_until([&] { return !world.out("a") && !world.out("b"); }, 120s));
  world.check_replays();
}

TEST_CASE("maintenance: the VMs of a dead host take no room from an overloaded one") {
  World world{paper_pool_of(2, 1)};
  world.add("dead", "wh2", 300);
  world.add("a", "wh1", 100);
  world.add("b", "wh1", 80);
  REQUIRE(world.run_until([&] { return all_asleep(world, 1); }, 60s));
  world.load("dead", 700);
  world.run(15s);
  const auto maintain = [&] { world.give(input::MaintenanceAsked{{"wh2"}, true}); };
  SUBCASE("it dies while its VM has a ticket") {
    maintain();
    REQUIRE(world.run_until([&] { return world.vm_state("dead") == VmState::waiting; }, 60s));
  }
  SUBCASE("it dies before") {}
  world.cut_off("wh2");
  REQUIRE(world.run_until([&] { return world.state("wh2") == HostState::unreachable; }, 60s));
  maintain();
  world.load("a", 950);
  CHECK(world.run_until([&] { return world.out("a"); }, 50s));
  CHECK(world.vm_state("dead") == VmState::running);
  world.load("a", 100);
  world.cut_off("wh2", false);
  CHECK(world.run_until([&] { return world.place("dead") != "wh2"; }, 2min));
  world.check_replays();
}

TEST_CASE("a host that other machines need never sleeps, unless conf.yaml says so by name") {
  Settings settings = pool_of(1, 3);
  settings.hosts[2].sleeps_on_duty = true;
  World world = with_vm(settings);
  for (const char* host : {"s1", "s2"})
    world.host(host).duties = {"ceph-osd"};
  world.run(60s);
  CHECK(world.state("s1") == HostState::awake);
  CHECK(world.count("s1", ReasonCode::provides_services) == 1);
  CHECK(world.state("s2") == HostState::asleep);
  CHECK(world.state("s3") == HostState::asleep);
}

TEST_CASE("the controller's host never sleeps, whatever conf.yaml says") {
  Settings settings = pool_of(1, 1);
  settings.hosts[1].sleeps_on_duty = true;
  World world = with_vm(settings);
  world.host("s1").duties = {ports::kControllerDuty};
  world.run(60s);
  CHECK(world.state("s1") == HostState::awake);
}

TEST_CASE("a host stays awake while its storage service is down, until conf.yaml lets it sleep") {
  Settings settings = pool_of(1, 1);
  World world = with_vm(settings);
  world.host("s1").duties = {"ceph-osd"};
  world.run(60s);
  world.host("s1").duties.clear();
  world.run_without_controller(60s);
  world.run(10min);
  CHECK(world.state("s1") == HostState::awake);
  world.check_replays();

  for (const bool allowed : {true, false}) {
    settings.hosts[1].sleeps_on_duty = allowed;
    world.set(settings);
    world.run(60s);
  }
  CHECK(world.state("s1") == HostState::asleep);
  CHECK(world.pool().hosts.at({"s1"}).actor.may_sleep());
}

TEST_CASE(
    "wake: whom to wake: one that often failed comes last; with rotate, who slept least first") {
  Settings settings = pool_of(1, 2);
  settings.hosts[0].may_sleep = false;
  World world{settings};
  add_pair(world);
  SUBCASE("in conf.yaml's order") {
    REQUIRE(world.run_until([&] { return all_asleep(world, 2); }, 60s));
    world.load("a", 900);
    REQUIRE(world.run_until([&] { return world.out("a"); }, 60s));
    CHECK(world.place("a") == "s1");
  }
  SUBCASE("unreliable ones last") {
    HostRecord bad;
    bad.failed(settings.hosts[1], 0);
    world.models().store().apply({{ports::Table::hosts, "s1", SavedHost{bad}.to_text({})}});
    REQUIRE(world.run_until([&] { return all_asleep(world, 2); }, 60s));
    world.load("a", 900);
    REQUIRE(world.run_until([&] { return world.out("a"); }, 60s));
    CHECK(world.place("a") == "s2");
  }
  SUBCASE("rotate") {
    settings.power.rotate = true;
    World other{settings};
    add_pair(other);
    REQUIRE(other.run_until([&] { return all_asleep(other, 2); }, 60s));
    for (const char* expected : {"s1", "s2", "s1"}) {
      other.load("a", 900);
      REQUIRE(other.run_until([&] { return other.out("a"); }, 60s));
      CHECK(other.place("a") == expected);
      other.load("a", 100);
      REQUIRE(other.run_until([&] { return all_asleep(other, 2); }, 5min));
    }
  }
}

TEST_CASE("wake: it comes up in another boot: said, as it lost what it had in memory") {
  World world = with_vm(pool_of(1, 1));
  REQUIRE(world.run_until([&] { return all_asleep(world, 1); }, 60s));
  world.load("a", 900);
  boots_when_woken(world);
  REQUIRE(world.run_until([&] { return world.out("a"); }, 2min));
  CHECK(world.count("s1", ReasonCode::booted_instead) == 1);
}

TEST_CASE("reserve: a start, for which nemuri asks all awake hosts, wakes no second reserve") {
  Settings settings = pool_of(1, 2);
  settings.power.reserve = 1;
  World world = with_vm(settings);
  world.define("off", "wh1", 1);
  world.run(2min);
  REQUIRE(world.seen("s1").reserve);
  REQUIRE(world.state("s2") == HostState::asleep);
  world.give(input::StartAsked{vm_id("off"), {"wh1"}});
  REQUIRE(world.run_until([&] { return !world.seen("s1").watched().empty(); }, 1s));
  CHECK(spare_hosts(world.pool()).front()->name().text == "s1");
  CHECK(world.run_until([&] { return world.place("off") == "wh1"; }, 10s));
  CHECK(world.count("s2", ReasonCode::reserve_wanted) == 0);
}
