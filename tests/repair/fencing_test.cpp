// The evidence that a power cut or an automatic restart needs (design.md §15). Each test plays an
// ordinary fault with several pool sizes and times. The checker fails on any wrong cut or second
// copy.
#include <fmt/format.h>

#include "tests/repair/server_pool.h"

namespace fencing_test {

using namespace server_pool;
using actors::HostState;
using actors::OnFailure;

struct Size {
  int awake = 0, off = 0;
};

std::string awake_host(int number) {
  return "on" + std::to_string(number);
}

/// Each awake host has two VMs that fill more than half of it, so no host can be emptied.
Scenario rack(Size size, OnFailure on_failure) {
  std::string text = fmt::format(R"(
length: 1h
link: {{bandwidth_mb_s: 1000}}
hosts:
  - {{name: "on{{n}}", count: {}, cores: 8, memory: 48GiB, s3: false, resume_takes: 150s}}
  - {{name: "off{{n}}", count: {}, cores: 8, memory: 48GiB, s3: false, resume_takes: 150s, asleep: true}}
vms:
)",
                                 size.awake, size.off);
  for (int host = 0; host < size.awake; ++host)
    text += fmt::format(
        R"(  - {{name: "vm{0}-{{n}}", count: 2, on: on{0}, memory: 20GiB, load: [{{at: 0s, cpu: 5%}}]}}
)",
        host);
  auto out = std::get<Scenario>(read_scenario(text));
  out.settings.power.on_failure = on_failure;
  return out;
}

HostState state_of(const ServerPool& pool, const std::string& host) {
  return pool.pool().hosts.at({host}).actor.state();
}

bool is_uncovered(const ServerPool& pool, const std::string& host, const std::string& why) {
  return std::ranges::any_of(pool.status().warnings, [&](const std::string& warning) {
    return warning.starts_with("host.on_failure does not cover " + host) && warning.contains(why);
  });
}

void check_unharmed(ServerPool& pool, const std::string& places_before) {
  INFO(pool.tail);
  CHECK(pool.said[ReasonCode::host_fenced] == 0);
  CHECK(pool.said[ReasonCode::declared_dead] == 0);
  CHECK(pool.places() == places_before);
}

void check_restarted_elsewhere(ServerPool& pool, std::size_t host) {
  pool.wait_for(ReasonCode::repair_done);
  pool.places();
  for (const Vm& vm : pool.run.models().world().vms()) {
    REQUIRE(vm.on.size() == 1);
    CHECK(vm.on.front() != host);
  }
}

TEST_CASE("fencing: a switch reboots, and its ports return one by one: no host loses its power") {
  for (const Size size : {Size{2, 3}, Size{3, 7}, Size{5, 1}})
    for (const Duration outage :
         {Duration{8s}, Duration{20s}, Duration{45s}, Duration{150s}, Duration{11min}})
      for (const Duration last_port : {Duration{20s}, Duration{70s}, Duration{4min}}) {
        INFO(size.awake, " awake, ", outage.count(), " ms, then ", last_port.count(), " ms");
        ServerPool pool{rack(size, OnFailure::fence)};
        const std::string before = pool.places();
        pool.fail(FaultKind::gateway_silent, "");
        for (int host = 0; host < size.awake; ++host)
          pool.cut_off(awake_host(host).c_str());
        pool.wait(outage);
        pool.run.models().mend(FaultKind::gateway_silent, {});
        for (int host = 1; host < size.awake; ++host)
          pool.reconnect(awake_host(host).c_str());
        pool.wait(last_port);
        REQUIRE(state_of(pool, "on0") == HostState::unreachable);
        REQUIRE(state_of(pool, "on1") == HostState::awake);
        pool.reconnect("on0");
        pool.wait(6min);
        check_unharmed(pool, before);
      }
}

// The controller and the gateway are on another switch than the hosts.
TEST_CASE("fencing: only the switch of the hosts reboots: no host loses its power") {
  for (const bool has_spare : {false, true})
    for (const Duration outage : {Duration{100s}, Duration{4min}, Duration{9min}})
      for (const Duration last_port : {Duration{10s}, Duration{130s}}) {
        INFO("spare ", has_spare, ", ", outage.count(), " ms, then ", last_port.count(), " ms");
        Scenario scenario = rack({1, 3}, OnFailure::fence);
        scenario.settings.power.failover_hosts = has_spare ? 1 : 0;
        ServerPool pool{scenario};
        pool.wait(5min);
        REQUIRE((state_of(pool, "off0") == HostState::awake) == has_spare);
        const std::string before = pool.places();
        for (const char* host : {"on0", "off0", "off1", "off2"})
          pool.cut_off(host);
        pool.wait(outage);
        for (const char* host : {"off0", "off1", "off2"})
          pool.reconnect(host);
        pool.wait(last_port);
        REQUIRE(state_of(pool, "on0") == HostState::unreachable);
        pool.reconnect("on0");
        pool.wait(10min);
        check_unharmed(pool, before);
      }
}

TEST_CASE("fencing: the only awake host hangs: nemuri wakes another one, and then fences") {
  ServerPool pool{rack({1, 4}, OnFailure::fence)};
  CHECK(pool.status().warnings.empty());
  pool.fail(FaultKind::host_crash, "on0");
  pool.wait(8min);
  CHECK(pool.said[ReasonCode::host_fenced] == 0);
  CHECK(state_of(pool, "off0") == HostState::awake);
  CHECK(state_of(pool, "off1") == HostState::asleep);
  pool.wait(1min);
  CHECK(pool.said[ReasonCode::host_fenced] == 1);
  check_restarted_elsewhere(pool, 0);
}

TEST_CASE("fencing: a host that nemuri wakes delays the power cut only until it answers") {
  ServerPool pool{rack({2, 3}, OnFailure::fence)};
  pool.fail(FaultKind::host_crash, "on1");
  pool.wait(30s);
  REQUIRE(pool.run.command(actors::api::Wake{{}, {{"off0"}}}).ok());
  pool.wait_until([&] { return state_of(pool, "off0") == HostState::awake; });
  CHECK(pool.said[ReasonCode::host_fenced] == 0);
  pool.wait(15s);
  CHECK(pool.said[ReasonCode::host_fenced] == 1);
}

TEST_CASE("fencing: the BMC is read just after a power failure: it keeps its proof") {
  ServerPool pool{rack({3, 2}, OnFailure::restart)};
  pool.fail(FaultKind::host_dead, "on1");
  pool.wait(500ms);
  REQUIRE(pool.pool().hosts.at({"on1"}).actor.answers());
  pool.run.controller().command(actors::input::PowerDone{{"on1"}, actors::ports::Power::off, {}});
  check_restarted_elsewhere(pool, 1);
}

TEST_CASE("fencing: a host dies just when its BMC is checked: nemuri does not wake it") {
  for (Duration at = 298s; at <= 303s; at += 500ms) {
    ServerPool pool{rack({3, 2}, OnFailure::restart)};
    pool.wait(at - 30s);
    pool.fail(FaultKind::host_dead, "on1");
    pool.wait(10s);
    CHECK(state_of(pool, "on1") == HostState::switched_off);
    pool.wait(80s);
    CHECK(pool.said[ReasonCode::failover_begun] == 1);
  }
}

TEST_CASE("fencing: a host dies while no controller runs: the next one does not wake it") {
  ServerPool pool{rack({3, 2}, OnFailure::restart)};
  pool.fail(FaultKind::host_dead, "on1");
  pool.fault(FaultKind::controller_killed, "", 3min);
  pool.wait(5s);
  REQUIRE(state_of(pool, "on1") == HostState::asleep);
  pool.wait(80s);
  CHECK(pool.said[ReasonCode::failover_begun] == 1);
}

TEST_CASE("fencing: a lost empty host blocks restarts: status says so, and its advice helps") {
  ServerPool pool{OnFailure::restart};
  pool.fail(FaultKind::host_crash, "h2");
  pool.wait(1min);
  REQUIRE(is_uncovered(pool, "h1", "`nemuri maintenance --no-wait h2`"));
  REQUIRE(pool.run.command(actors::api::Maintenance{{}, {{"h2"}}}).ok());
  pool.wait(1min);
  CHECK_FALSE(is_uncovered(pool, "h1", ""));
  pool.fail(FaultKind::host_dead, "h1");
  pool.wait_for(ReasonCode::failover_begun);
}

TEST_CASE("fencing: the tail says why a host that hangs in its maintenance keeps its power") {
  ServerPool pool{rack({3, 2}, OnFailure::fence)};
  REQUIRE(pool.run.command(actors::api::Maintenance{{}, {{"on1"}}}).ok());
  pool.fail(FaultKind::host_crash, "on1");
  pool.wait(10min);
  CHECK(pool.said[ReasonCode::host_fenced] == 0);
  CHECK(pool.tail.contains("its power stays on: it is in maintenance"));
  CHECK(is_uncovered(pool, "on1", "it is in maintenance"));
}

TEST_CASE("fencing: a host that stays silent after a network partition is fenced in the end") {
  ServerPool pool{rack({3, 2}, OnFailure::fence)};
  for (const char* host : {"on0", "on1", "on2"})
    pool.cut_off(host);
  pool.wait(2min);
  pool.reconnect("on1");
  pool.reconnect("on2");
  pool.wait(290s);
  CHECK(pool.said[ReasonCode::host_fenced] == 0);
  pool.wait(1min);
  CHECK(pool.said[ReasonCode::host_fenced] == 1);
  check_restarted_elsewhere(pool, 0);
}

// The controller runs on on0. It still reaches its own host, and the BMCs on their own network.
TEST_CASE("fencing: the controller's own cable is pulled: it cuts the power of no other host") {
  for (const Size size : {Size{2, 1}, Size{2, 8}, Size{4, 3}}) {
    INFO(size.awake, " awake, ", size.off, " off");
    ServerPool pool{rack(size, OnFailure::fence)};
    const std::string before = pool.places();
    pool.fail(FaultKind::gateway_silent, "");
    for (int host = 1; host < size.awake; ++host)
      pool.cut_off(awake_host(host).c_str());
    pool.wait(25min);
    REQUIRE(state_of(pool, "on0") == HostState::awake);
    REQUIRE(state_of(pool, "on1") == HostState::unreachable);
    CHECK(pool.said[ReasonCode::not_fenced] > 0);
    check_unharmed(pool, before);
  }
}

TEST_CASE("fencing: with one other host awake, the gateway is the witness of a hang") {
  ServerPool pool{rack({2, 6}, OnFailure::fence)};
  CHECK(pool.status().warnings.empty());
  pool.fail(FaultKind::host_crash, "on1");
  pool.wait(60s);
  CHECK(pool.said[ReasonCode::host_fenced] == 0);
  pool.wait(30s);
  CHECK(pool.said[ReasonCode::host_fenced] == 1);
  check_restarted_elsewhere(pool, 1);
}

TEST_CASE("fencing: without a witness, status says that two hosts cannot cover each other") {
  for (const int awake : {2, 3}) {
    Scenario scenario = rack({awake, 2}, OnFailure::fence);
    scenario.faults.push_back({FaultKind::gateway_silent, {}, {}, 1h});
    ServerPool pool{scenario};
    CHECK(is_uncovered(pool, "on1", "gateway") == (awake == 2));
    pool.fail(FaultKind::host_crash, "on1");
    pool.wait(10min);
    CHECK(pool.said[ReasonCode::host_fenced] == (awake == 2 ? 0 : 1));
  }
}

// A BMC that shares the host's network port takes that port down when it resets.
TEST_CASE("fencing: a BMC says \"off\" while it resets: no VM starts a second time") {
  for (const OnFailure setting : {OnFailure::restart, OnFailure::fence})
    for (const Duration reset : {Duration{12s}, Duration{35s}, Duration{58s}}) {
      INFO(actors::name_of(setting), ", ", reset.count(), " ms");
      ServerPool pool{rack({3, 3}, setting)};
      const std::string before = pool.places();
      pool.cut_off("on2");
      pool.fail(FaultKind::bmc_stale, "on2");
      pool.wait(reset - 1s);
      pool.run.recover({{}, "on2"});
      pool.wait(1s);
      REQUIRE(pool.pool().hosts.at({"on2"}).actor.bmc().says_off());
      pool.run.models().mend(FaultKind::bmc_stale, {"on2"});
      pool.reconnect("on2");
      pool.wait(10min);
      check_unharmed(pool, before);
    }
}

TEST_CASE("fencing: a BMC address leads to another server: that server keeps its power") {
  for (const FaultKind wrong : {FaultKind::bmc_foreign, FaultKind::bmc_swapped})
    for (const bool from_the_start : {true, false}) {
      INFO(actors::name_of(wrong), from_the_start ? " from the start" : " just before the silence");
      Scenario scenario = rack({4, 2}, OnFailure::fence);
      scenario.faults.push_back({wrong, {"on1"}, from_the_start ? 0s : 30s, 1h});
      ServerPool pool{scenario};
      const std::string before = pool.places();
      const char* why =
          wrong == FaultKind::bmc_swapped ? "leads to on2" : "does not report this host's UUID";
      CHECK(is_uncovered(pool, "on1", why) == from_the_start);
      pool.cut_off("on1");
      pool.wait(10min);
      CHECK(pool.said[ReasonCode::no_failover] > 0);
      check_unharmed(pool, before);
    }
}

TEST_CASE("fencing: two BMC addresses are swapped, and one host dies: the other one is not dead") {
  Scenario scenario = rack({4, 2}, OnFailure::restart);
  scenario.faults.push_back({FaultKind::bmc_swapped, {"on1"}, 30s, 1h});
  ServerPool pool{scenario};
  pool.fail(FaultKind::host_dead, "on2");
  pool.cut_off("on1");
  pool.wait(10min);
  REQUIRE(pool.pool().hosts.at({"on1"}).actor.bmc().says_off());
  CHECK(pool.said[ReasonCode::declared_dead] == 0);
  pool.places();
}

TEST_CASE("fencing: a BMC without a UUID proves itself in the wake test that status advises") {
  Scenario scenario = ServerPool::scenario(OnFailure::fence, {});
  scenario.hosts[1].bmc_uuid = false;
  scenario.settings.hosts[1].may_sleep = true;
  scenario.settings.power.idle_before_sleep = 1h;
  ServerPool pool{scenario};
  REQUIRE(is_uncovered(pool, "h2", "`nemuri power test h2`"));
  REQUIRE(pool.run.command(actors::api::TestWake{{}, {{"h2"}}}).ok());
  pool.wait_for(ReasonCode::wake_test_passed);
  pool.wait(1min);
  CHECK_FALSE(is_uncovered(pool, "h2", ""));
  pool.fault(FaultKind::controller_killed, "", 5s);
  pool.wait(1min);
  CHECK_FALSE(is_uncovered(pool, "h2", ""));
}

TEST_CASE("fencing: a host in maintenance that may be on votes against a power cut") {
  Scenario scenario =
      ServerPool::scenario(OnFailure::fence, {{FaultKind::gateway_silent, {}, {}, 1h}});
  ServerPool pool{scenario};
  REQUIRE(pool.run.command(actors::api::Maintenance{{}, {{"h2"}}}).ok());
  pool.wait(5s);
  pool.cut_off("h1");
  pool.cut_off("h2");
  pool.wait(10min);
  REQUIRE(state_of(pool, "h2") == HostState::unreachable);
  check_unharmed(pool, "a1b1c3");
}

TEST_CASE("fencing: a host wakes unseen behind a network partition: it votes against a power cut") {
  Scenario scenario =
      ServerPool::scenario(OnFailure::fence, {{FaultKind::gateway_silent, {}, {}, 1h}});
  scenario.settings.hosts[3].reads_power = scenario.hosts[3].plan.reads_power = false;
  ServerPool pool{scenario};
  pool.cut_off("h1");
  pool.cut_off("h4");
  pool.run.models().world().resume(3);
  pool.wait(10min);
  REQUIRE(pool.run.models().world().hosts()[3].power == HostPower::awake);
  REQUIRE(state_of(pool, "h4") == HostState::asleep);
  check_unharmed(pool, "a1b1c3");
}

TEST_CASE("fencing: BMCs report a UUID in three byte orders, and some report a placeholder") {
  using actors::names_machine;
  const std::string machine = "4c4c4544-0042-3510-8054-b7c04f4e3732";
  CHECK(names_machine("4C4C4544-0042-3510-8054-B7C04F4E3732", machine));
  CHECK(names_machine("44454c4c420010358054b7c04f4e3732", machine));
  CHECK(names_machine("32374e4fc0b754801035420044454c4c", machine));
  CHECK_FALSE(names_machine("4c4c4544-0042-3510-8054-b7c04f4e3733", machine));
  CHECK_FALSE(names_machine("", machine));
  CHECK_FALSE(names_machine("", ""));
  for (const char* placeholder :
       {"00000000-0000-0000-0000-000000000000", "03000200-0400-0500-0006-000700080009"})
    CHECK_FALSE(names_machine(placeholder, placeholder));
}

}  // namespace fencing_test
