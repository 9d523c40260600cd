// Servers without S3, with default settings: they shut down in 30 s, and boot for minutes.
#include <nlohmann/json.hpp>

#include "actors/policy/growth.h"
#include "actors/views/status.h"
#include "tests/actors/pools.h"
#include "tests/actors/requests.h"

using namespace actors;
using enum ReasonCode;

namespace {

Settings of_servers(int count, WakeTestMode test = WakeTestMode::off) {
  Settings out = pool_of(1, count);
  out.power.wake_test = test;
  for (HostConfig& host : out.hosts) {
    host.may_sleep = host.name.text != "wh1";
    host.wake_methods = {"wol", "ipmi"};
    host.reads_power = true;
  }
  return out;
}

/// `pack` would learn that a peak repeats, and keep s1 awake. The paper's policy follows each one.
Settings for_many_peaks() {
  Settings out = of_servers(1);
  out.policy = "paper2011";
  out.hosts[0].role = Role::warehouse;
  return out;
}

World with_servers(const Settings& settings, Duration boot = 4min) {
  World world{settings};
  for (const HostConfig& host : settings.hosts) {
    auto& hardware = world.hardware(host.name.text);
    hardware.s3 = false;
    hardware.suspend_takes = 30s;
    hardware.resume_takes = boot;
  }
  return world;
}

void reach(World& world, HostState state, Duration limit = 20min) {
  REQUIRE(world.run_until([&] { return world.state("s1") == state; }, limit));
}

World at_night(const Settings& settings = of_servers(1), Duration boot = 4min) {
  World world = with_servers(settings, boot);
  add_pair(world);
  reach(world, HostState::asleep);
  return world;
}

/// `a` gets busy, moves to s1, and returns.
void one_peak(World& world) {
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.active("a"); }, 20min));
  world.load("a", 50);
  REQUIRE(world.run_until([&] { return world.parked("a"); }, 4h));
}

bool alerts(const World& world, ReasonCode code) {
  return std::ranges::any_of(world.reconciler().alerts().open(),
                             [&](const Alert& alert) { return alert.reason.code == code; });
}

}  // namespace

TEST_CASE("poweroff: the default is suspend with S3 and poweroff without; conf.yaml overrides it") {
  using ports::SleepMode;
  CHECK(sleep_mode({}, {.can_suspend = true}) == SleepMode::suspend);
  CHECK(sleep_mode({}, {.can_suspend = false}) == SleepMode::poweroff);
  CHECK(sleep_mode({}, {}) == SleepMode::suspend);  // an older agent
  CHECK(sleep_mode({.sleep = SleepChoice::poweroff}, {.can_suspend = true}) == SleepMode::poweroff);
  CHECK(sleep_mode({.sleep = SleepChoice::suspend}, {.can_suspend = false}) == SleepMode::suspend);
}

TEST_CASE("poweroff: a dry run says how each host would sleep") {
  Settings settings = of_servers(1);
  settings.dry_run = true;
  World world = with_servers(settings);
  world.run(30s);
  CHECK(to_text(world.changes("s1").front().reason) == "sleeps by poweroff, because it has no S3");
  CHECK(world.up("s1"));
}

TEST_CASE("poweroff: a host is asleep only when its BMC says off") {
  World world = at_night();
  CHECK(world.sim().hosts()[world.host_at("s1")].power == drivers::sim::HostPower::asleep);
  CHECK(world.commands("s1").front().command.mode == ports::SleepMode::poweroff);
}

TEST_CASE("poweroff: a boot of six minutes needs no setting, and one request") {
  World world = at_night(for_many_peaks(), 6min);
  one_peak(world);
  CHECK(world.count("s1", wake_timed_out) + world.count("s1", booted_instead) == 0);
  CHECK(world.wakes("s1") <= 2);
  const HostActor& host = world.seen("s1").actor;
  CHECK(host.record().methods().front().woke == 1);
  CHECK(host.profile().up_takes / 10s == 36);
  CHECK(host.profile().up_timeout == 15min);
  for (int boot = 0; boot < 2; ++boot) {
    reach(world, HostState::asleep);
    one_peak(world);
  }
  CHECK(world.seen("s1").actor.profile().up_timeout < 14min);
  world.check_replays();
}

TEST_CASE("poweroff: without a BMC, a host that is needed during its shutdown still wakes") {
  Settings settings = of_servers(1);
  settings.hosts[1].reads_power = false;
  World world = at_night(settings);
  CHECK(world.sim().hosts()[world.host_at("s1")].power == drivers::sim::HostPower::going_down);
  one_peak(world);
  CHECK(world.count("s1", wake_timed_out) == 0);
}

TEST_CASE("poweroff: a host that is needed during its shutdown is woken when it is off") {
  World world = with_servers(of_servers(1));
  add_pair(world);
  reach(world, HostState::suspending);
  one_peak(world);
  CHECK(world.path("s1")[2] == "suspending>asleep");
}

TEST_CASE("poweroff: the wake test accepts a boot, and finds out whether the alarm works") {
  for (const bool bmc : {true, false})
    for (const bool alarm : {true, false}) {
      CAPTURE(bmc);
      CAPTURE(alarm);
      Settings settings = of_servers(1, WakeTestMode::required);
      settings.hosts[1].reads_power = bmc;
      World world = with_servers(settings);
      world.hardware("s1").alarm = alarm;
      world.run(1h);
      CHECK(world.count("s1", wake_test_passed) == 1);
      CHECK(world.seen("s1").actor.record().alarm_works() == alarm);
      CHECK(world.count("s1", alarm ? alarm_works : alarm_fails) == 1);
      CHECK(world.state("s1") == HostState::asleep);
      CHECK(world.seen("s1").actor.record().sleeps() == 3);
      CHECK(world.commands("s1").end()[-2].command.wake_after == std::chrono::days{7});
    }
}

TEST_CASE("poweroff: an empty host waits as long as a shutdown and a boot take") {
  World world = at_night();
  one_peak(world);
  const auto empty = world.now();
  reach(world, HostState::suspending);
  CHECK(world.now() - empty >= 265s);
  CHECK(world.now() - empty <= 280s);
}

TEST_CASE("poweroff: `nemuri sleep` does not wait for that") {
  World world = at_night();
  one_peak(world);
  world.run(5s);
  world.give(input::HostReleased{{"s1"}});
  reach(world, HostState::suspending, 2s);
}

TEST_CASE("poweroff: at most four cycles a day, also across a restart; no wake is prevented") {
  World world = at_night(for_many_peaks());
  for (int cycle = 1; cycle < 4; ++cycle) {
    one_peak(world);
    reach(world, HostState::asleep);
  }
  world.run_without_controller(10s);
  world.run(30s);
  one_peak(world);
  world.run(1h);
  CHECK(world.state("s1") == HostState::awake);
  CHECK(world.count("s1", cycles_spent) == 1);
  const auto next = world.seen("s1").actor.profile().next_cycle_at;
  REQUIRE(next);
  CHECK(*next - reactor::Instant{24h} < 1min);
}

TEST_CASE("poweroff: an overload wakes the host that is ready first") {
  World world = with_servers(of_servers(2));
  world.hardware("s2").s3 = true;
  world.hardware("s2").resume_takes = 5s;
  add_pair(world);
  reach(world, HostState::asleep);
  world.give(input::HostWanted{{"s1"}});
  reach(world, HostState::waking);
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.out("a"); }, 1min));
  CHECK(world.place("a") == "s2");
}

TEST_CASE("poweroff: a shutdown hangs: an alert says what to do, and the host returns") {
  World world = with_servers(of_servers(1));
  world.fail("s1", FaultKind::shutdown_hangs);
  reach(world, HostState::faulty);
  CHECK(alerts(world, shutdown_timed_out));
  world.run(30min);
  CHECK(world.reconciler().alerts().open().size() == 1);
  world.mend("s1", FaultKind::shutdown_hangs);
  reach(world, HostState::asleep, 1min);
  CHECK(world.reconciler().alerts().open().empty());
}

TEST_CASE("poweroff: a host boots without its agent: an alert, and the VM takes another host") {
  World world = at_night(of_servers(2));
  world.fail("s1", FaultKind::agent_dead);
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.out("a"); }, 25min));
  CHECK(world.place("a") == "s2");
  CHECK(alerts(world, boot_timed_out));
}

TEST_CASE("poweroff: a host whose boot hangs stays faulty, so no VM waits for it again") {
  World world = at_night();
  world.fail("s1", FaultKind::agent_dead);
  world.give(input::HostWanted{{"s1"}});
  reach(world, HostState::faulty);
  CHECK_FALSE(world.run_until([&] { return world.state("s1") != HostState::faulty; }, 1h));
  world.mend("s1", FaultKind::agent_dead);
  CHECK(world.run_until([&] { return world.state("s1") != HostState::faulty; }, 10s));
}

TEST_CASE("poweroff: a host whose BMC cannot be read is not booted again and again") {
  World world = with_servers(of_servers(1));
  world.hardware("s1").plan.reads_power = false;
  world.run(2h);
  CHECK(world.state("s1") == HostState::asleep);
  CHECK(world.count("s1", presumed_off) == 1);
  CHECK(world.wakes("s1") == 0);
}

TEST_CASE("poweroff: a start on another host does not restart the wait of an empty host") {
  World world = at_night();
  world.define("c", "wh1");
  one_peak(world);
  world.run(3min);
  world.give(input::StartAsked{vm_id("c"), {"wh1"}});
  reach(world, HostState::suspending, 2min);
  CHECK(world.place("c") == "wh1");
}

TEST_CASE("poweroff: after a power cut, a host that had VMs is switched on") {
  World world = at_night();
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.active("a"); }));
  world.run(1min);
  const auto wakes = world.wakes("s1");
  world.fail("s1", FaultKind::agent_dead);  // so that it cannot report a shutdown
  world.fail("s1", FaultKind::switched_off);
  world.run_without_controller(1min);
  world.run(1min);
  CHECK(world.wakes("s1") > wakes);
}

TEST_CASE("poweroff: a host that does not power on is given up after three minutes") {
  World world = at_night();
  world.fail("s1", FaultKind::wake_never);
  world.load("a", 900);
  reach(world, HostState::faulty, 4min);
  CHECK(alerts(world, wake_timed_out));
}

TEST_CASE("poweroff: a new controller knows the hosts that are off, and wakes one when needed") {
  World world = at_night();
  world.run_without_controller(1min);
  world.run(5min);
  CHECK(world.state("s1") == HostState::asleep);
  CHECK(world.wakes("s1") == 0);
  one_peak(world);
}

TEST_CASE("poweroff: a new controller notices a shutdown that hangs") {
  World world = with_servers(of_servers(1));
  world.fail("s1", FaultKind::shutdown_hangs);
  world.run(20s);
  world.run_without_controller(5s);
  reach(world, HostState::faulty);
  CHECK(alerts(world, boot_timed_out));
}

TEST_CASE("poweroff: a host that a person shut down stays off, also after a restart") {
  for (const bool bmc : {true, false}) {
    Settings settings = of_servers(1);
    settings.power.idle_before_sleep = 1h;
    settings.hosts[1].reads_power = bmc;
    World world = with_servers(settings);
    add_pair(world);
    world.run(30s);
    world.fail("s1", FaultKind::switched_off);
    world.run(5s);
    world.load("a", 900);
    for (int controller = 0; controller < 2; ++controller) {
      world.run(5min);
      CHECK(world.state("s1") == (bmc ? HostState::switched_off : HostState::unreachable));
      CHECK(world.wakes("s1") == 0);
      world.run_without_controller(1s);
    }
    world.mend("s1", FaultKind::switched_off);
    CHECK(world.run_until([&] { return world.out("a"); }));
  }
}

TEST_CASE("poweroff: a host that goes off with a VM stays off, and raises an alert") {
  World world = at_night();
  world.load("a", 900);
  REQUIRE(world.run_until([&] { return world.active("a"); }));
  const auto wakes = world.wakes("s1");
  world.fail("s1", FaultKind::agent_dead);  // so that it cannot report the shutdown
  world.fail("s1", FaultKind::switched_off);
  world.run(5min);
  CHECK(alerts(world, went_off_in_use));
  CHECK(world.wakes("s1") == wakes);
  world.give(input::HostWanted{{"s1"}});
  reach(world, HostState::waking, 1s);
}

TEST_CASE("poweroff: a person switches a host on: it counts as booting, and stays on for a while") {
  Settings settings = of_servers(1);
  settings.power.manual_grace = 10min;
  World world = at_night(settings);
  world.sim().resume(world.host_at("s1"));
  reach(world, HostState::waking, 61s);
  reach(world, HostState::awake);
  world.run(9min);
  CHECK(world.state("s1") == HostState::awake);
  CHECK(world.wakes("s1") == 0);
  CHECK(world.seen("s1").actor.record().tried() == 0);
}

TEST_CASE("poweroff: a host boots without its storage: an alert, before any VM needs it") {
  World world = at_night();
  one_peak(world);
  reach(world, HostState::asleep);
  world.run_without_controller(1s);
  world.run(1min);
  world.fail("s1", FaultKind::storage_lost);
  world.give(input::HostWanted{{"s1"}});
  reach(world, HostState::awake);
  world.run(1min);
  CHECK(alerts(world, host_not_ready));
  world.mend("s1", FaultKind::storage_lost);
  world.run(1min);
  CHECK(world.reconciler().alerts().open().empty());
}

TEST_CASE("poweroff: the pool keeps room for a growth that it has seen in two hours") {
  Settings settings = of_servers(1);
  settings.power.max_cycles = 0;
  World world = with_servers(settings);
  world.add("a", "wh1", 100);
  world.add("b", "wh1", 600);
  world.run(10min);
  for (int peak = 0; peak < 3; ++peak) {
    CAPTURE(peak);
    world.run(peak == 0 ? 10min : 200min);  // so the history has forgotten the last peak
    CHECK(world.up("s1") == (peak == 2));
    world.load("a", 550);
    REQUIRE(world.run_until([&] { return world.place("a") != world.place("b"); },
                            peak == 2 ? 30s : 5min));
    world.load("a", 100);
  }
}

TEST_CASE("poweroff: a growth is forgotten after a day, and ends at the day's highest load") {
  Growth growth;
  for (Duration at{}; at < 30h; at += 1min) {
    const bool peak = at < 2h && at % 1h == 30min;
    growth.observe(reactor::Instant{at}, {peak ? 5'000 : 1'000}, 4min);
    CHECK(growth.likely() == Mcores{at > 90min && at < 24h ? 4'000 : 0});
  }
}

TEST_CASE(
    "poweroff: another machine's shutdown report does not make nemuri's poweroff a person's") {
  World world = at_night();
  // As from an agent with a wrong `host`.
  ports::HostInfo report = world.seen("s1").actor.info().value();
  report.state = ports::AgentState::stopped;
  report.boot = {"another"};
  report.facts->machine = "another";
  world.models().store().write(report);
  world.give(input::InfoRead{{"s1"}, report});
  world.run(1min);
  world.run_without_controller(1s);
  world.run(1min);
  REQUIRE(world.seen("s1").actor.info().value().state == ports::AgentState::stopped);
  CHECK(world.state("s1") == HostState::asleep);
}

TEST_CASE("poweroff: between its two tests, a host does not say that it stays awake") {
  World world = with_servers(of_servers(1, WakeTestMode::required));
  reach(world, HostState::waking);
  const auto promises = world.count("s1", sleep_too_short);
  reach(world, HostState::suspending);
  CHECK(world.count("s1", sleep_too_short) == promises);
}

TEST_CASE("poweroff: `nemuri wake` during the first test delays the test of the clock") {
  Settings settings = of_servers(1, WakeTestMode::required);
  settings.power.manual_grace = 10min;
  World world = with_servers(settings);
  reach(world, HostState::waking);
  world.give(input::HostWanted{{"s1"}});
  CHECK_FALSE(world.run_until([&] { return world.state("s1") == HostState::suspending; }, 599s));
  CHECK(world.count("s1", wake_test_passed) == 1);
  CHECK(world.run_until([&] { return world.count("s1", alarm_works) == 1; }, 20min));
}

TEST_CASE("poweroff: the status shows no load for a host that is off") {
  Settings settings = of_servers(1);
  settings.power.idle_before_sleep = 1min;
  const World world = at_night(settings);
  const Json hosts = to_json(status_of(world.now(), world.reconciler()))["hosts"];
  CHECK(hosts[0].contains("load_pct"));
  CHECK_FALSE(hosts[1].contains("load_pct"));
  CHECK_FALSE(hosts[1].contains("cpu_mcores"));
}

TEST_CASE("poweroff: a maintenance first wakes a host whose clock would switch it on later") {
  Settings settings = of_servers(1);
  settings.power.max_sleep = 1h;
  World world = with_servers(settings);
  add_pair(world);
  SUBCASE("it is off") {
    reach(world, HostState::asleep);
  }
  SUBCASE("it shuts down") {
    reach(world, HostState::suspending);
  }
  requests::Client client{world, api::Maintenance{{}, {HostId{"s1"}}}};
  REQUIRE(world.count("s1", alarm_must_end) == 1);
  REQUIRE(client.ends_within(20min));
  CHECK(world.state("s1") == HostState::awake);
  CHECK(client.last.messages.front() == "no VM runs on s1 any more");
  world.fail("s1", FaultKind::switched_off);
  world.run(2min);
  CHECK_FALSE(world.run_until([&] { return world.up("s1"); }, 90min));
}

TEST_CASE("poweroff: a maintenance leaves a host off if its clock is not set") {
  Settings settings = of_servers(1);
  settings.power.max_sleep = 0s;
  World world = at_night(settings);
  requests::Client client{world, api::Maintenance{{}, {HostId{"s1"}}}};
  CHECK(client.ends_within(5s));
  world.run(10min);
  CHECK(world.wakes("s1") == 0);
}

TEST_CASE("poweroff: a maintenance tries that wake only once, and warns if it has failed") {
  World world = at_night();
  world.fail("s1", FaultKind::wake_never);
  requests::Client client{world, api::Maintenance{{}, {HostId{"s1"}}}};
  REQUIRE(client.ends_within(30min));
  CHECK(client.last.messages.front().contains("unplug it"));
  const auto wakes = world.effects<effect::WakeHost>("s1");
  REQUIRE(std::ranges::count(wakes, 1, &effect::WakeHost::method) > 0);
  world.run(1h);
  CHECK(world.wakes("s1") == wakes.size());
}
