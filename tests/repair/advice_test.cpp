// Each failure shows in the status, on the page, on the pool's libvirt socket and in the metrics.
// The tests then do what its alert advises, until the alert has ended.
#include "actors/views/explanation.h"
#include "actors/views/live_view.h"
#include "actors/views/metrics.h"
#include "tests/repair/server_pool.h"

namespace advice_test {

using namespace server_pool;
using actors::AlertKind;
using actors::ports::Reachability;

bool contains(const std::string& text, const std::string& part) {
  return text.contains(part);
}

struct WatchedPool : ServerPool {
  using ServerPool::ServerPool;

  std::optional<std::string> alert(AlertKind kind) const {
    for (const actors::api::AlertStatus& one : status().alerts)
      if (one.alert == kind) return one.text;
    return std::nullopt;
  }
  std::string metrics() { return actors::metrics_of(now, run.controller(), accounts, {}); }
  actors::LiveView page() { return actors::live_view(now, run.controller(), accounts); }

  /// Waits for the alert, checks that each view has it, and returns its text.
  std::string shown_alert(AlertKind kind, Duration within) {
    wait(within);
    INFO(tail);
    REQUIRE(alert(kind));
    const std::string text = alert(kind).value_or("");
    CHECK(contains(metrics(), "nemuri_alert{alert=\"" + std::string{name_of(kind)} + '"'));
    CHECK(std::ranges::contains(page().alerts, text, &actors::LiveAlert::text));
    return text;
  }

  /// Checks how each view shows the VMs a and b of h1.
  void check_vms_are(Reachability reachability) {
    const std::string state{actors::name_of(reachability)};
    CHECK(status().vms.at(0).state == state);
    CHECK(status().vms.at(2).state == "running");
    CHECK(actors::explanation_of(now, run.reconciler(), "a").value().state == state);
    const auto start = run.command(actors::api::Start{{}, "a"});
    CHECK((!start.ok() && contains(start.error().detail, "`nemuri recover h1`")));
    CHECK(page().vms.at(0).state == state);
    CHECK(contains(metrics(), "nemuri_vms{state=\"" + state + "\"} 2\n"));
    CHECK(contains(metrics(), "nemuri_vms{state=\"running\"} 1\n"));
    CHECK(run.broker().find(vm_id(0)).value_or(actors::ports::PoolVm{}).reachability ==
          reachability);
  }

  /// Types `nemuri recover h1`, and confirms its plan. Returns what the command says about h1.
  std::string recover_h1(const actors::RepairOptions& options = {}) {
    std::string answer;
    const auto question =
        actors::commands::question_of(pool(), run.controller().definitions(), {{}, "h1", options});
    run.controller().plan_repair(
        question.value(), [&](const auto& plan, const auto&) { answer = plan.host.value_or(""); });
    wait(1s);
    run.recover({{}, "h1", options});
    wait(1s);
    return answer;
  }

  void check_recovered() {
    wait_for(ReasonCode::repair_done);
    CHECK(places() == "a2b4c3");
    wait(15s);
    CHECK(contains(metrics(), "nemuri_vms{state=\"running\"} 3\n"));
    CHECK_FALSE(alert(AlertKind::unreachable));
  }

  actors::EnergyAccounts accounts{{}};
};

TEST_CASE("advice: a rack server dies") {
  WatchedPool pool;
  pool.fail(FaultKind::host_dead, "h1");
  CHECK(contains(pool.shown_alert(AlertKind::faulty, 15s), "`nemuri recover h1`"));
  pool.check_vms_are(Reachability::stopped);
  CHECK(contains(pool.recover_h1(), "Try again in a minute"));
  pool.wait(1min);
  pool.recover_h1();
  pool.check_recovered();
  CHECK(contains(pool.shown_alert(AlertKind::faulty, 0s), "if it returns"));
}

TEST_CASE("advice: a rack server has lost its power, and is switched on again") {
  WatchedPool pool;
  pool.fail(FaultKind::host_dead, "h1");
  CHECK(contains(pool.shown_alert(AlertKind::faulty, 15s), "`nemuri wake h1`"));
  REQUIRE(pool.run.command(actors::api::Wake{{}, {{"h1"}}}).ok());
  pool.wait_for(ReasonCode::wake_requested);
  pool.run.models().mend(FaultKind::host_dead, {"h1"});
  pool.wait(1min);
  CHECK(pool.status().alerts.empty());
  CHECK(pool.status().shut_off.at(0).start == "nemuri start a");
  REQUIRE(pool.run.command(actors::api::Start{{}, "a"}).ok());
  pool.wait_for(ReasonCode::start_done);
}

TEST_CASE("advice: a rack server hangs") {
  WatchedPool pool;
  pool.fail(FaultKind::host_crash, "h1");
  CHECK(contains(pool.shown_alert(AlertKind::unreachable, 45s), "`nemuri recover h1`"));
  pool.check_vms_are(Reachability::unreachable);
  CHECK(contains(pool.recover_h1(), "Switch it off"));
  pool.fail(FaultKind::host_dead, "h1");
  pool.wait(80s);
  pool.recover_h1();
  pool.check_recovered();
}

TEST_CASE("advice: a host with S3 dies, and looks asleep") {
  Scenario scenario = ServerPool::scenario({}, {});
  scenario.hosts[0].s3 = true;
  scenario.settings.hosts[0].verify = actors::SuspendCheck::command;
  WatchedPool pool{scenario};
  pool.fail(FaultKind::host_dead, "h1");
  CHECK(contains(pool.shown_alert(AlertKind::unreachable, 45s), "`nemuri recover h1`"));
  REQUIRE(pool.pool().hosts.at({"h1"}).actor.state() == actors::HostState::waking);
  pool.check_vms_are(Reachability::unreachable);
  CHECK(contains(pool.recover_h1(), "Wait for the result"));
  pool.wait_for(ReasonCode::wake_timed_out);
  CHECK(contains(pool.recover_h1(), "add --host-is-off"));
  pool.recover_h1({.host_is_off = true});
  pool.check_recovered();
}

TEST_CASE("advice: a disk fails, and QEMU pauses its VM") {
  Scenario scenario = ServerPool::scenario({}, {});
  scenario.deeds.push_back({ManualActionKind::io_error, 2, 0, 40s});
  SUBCASE("nemuri manages the VM") {}
  SUBCASE("it is excluded") {
    scenario.vms[2].labels = {"manage=no"};
  }
  WatchedPool pool{scenario};
  CHECK(contains(pool.shown_alert(AlertKind::io_error, 15s), "resume c`"));
  CHECK(pool.status().vms.at(2).notable);
  CHECK(pool.run.broker().find(vm_id(2)).value_or(actors::ports::PoolVm{}).paused);
  pool.fault(FaultKind::controller_killed, "", 5s);
  pool.shown_alert(AlertKind::io_error, 15s);
  REQUIRE(pool.run.models().hands().resume(2));
  pool.wait(5s);
  CHECK(pool.status().alerts.empty());
}

TEST_CASE("advice: a host loses a mount that none of its own VMs needs") {
  WatchedPool pool;
  pool.fault(FaultKind::storage_lost, "h2", 50s);
  pool.wait(1min);
  CHECK(pool.status().alerts.empty());
  pool.fail(FaultKind::storage_lost, "h2");
  CHECK(contains(pool.shown_alert(AlertKind::mount_lost, 70s), "/shared"));
  pool.run.models().mend(FaultKind::storage_lost, {"h2"});
  pool.wait(5s);
  CHECK(pool.status().alerts.empty());
}

TEST_CASE("advice: the pool cannot keep its failover_hosts") {
  Scenario scenario = ServerPool::scenario({}, {});
  scenario.settings.power.failover_hosts = 1;
  WatchedPool pool{scenario};
  pool.wait(10min);
  REQUIRE(pool.status().alerts.empty());
  REQUIRE(pool.run.command(actors::api::Maintenance{{}, {{"h4"}}}).ok());
  const std::string text = pool.shown_alert(AlertKind::no_spare, 150s);
  SUBCASE("end a maintenance") {
    CHECK(contains(text, "end a maintenance"));
    REQUIRE(pool.run.command(actors::api::Maintenance{{}, {{"h4"}}, false}).ok());
  }
  SUBCASE("stop VMs") {
    CHECK(contains(text, "stop VMs"));
    pool.run.checker().expect_stop(1);
    REQUIRE(pool.run.command(actors::api::Stop{{}, "b"}).ok());
  }
  SUBCASE("lower the setting") {
    CHECK(contains(text, "lower that setting"));
    scenario.settings.power.failover_hosts = 0;
    pool.run.reload(scenario.settings);
  }
  pool.wait(30s);
  CHECK(pool.status().alerts.empty());
}

TEST_CASE("advice: more failover_hosts than the pool can ever keep") {
  Scenario scenario = ServerPool::scenario({}, {});
  scenario.settings.power.failover_hosts = 4;
  WatchedPool pool{scenario};
  pool.shown_alert(AlertKind::no_spare, 150s);
}

// The simulation's operator types the `virsh domjobabort` that the alert advises.
TEST_CASE("advice: Redis forgets a precopy that cannot converge, so nemuri only watches it") {
  Scenario scenario = ServerPool::scenario({}, {});
  scenario.vms[0].dirty_bytes = 4'000'000'000;
  scenario.vms[0].working_set_pct = 90;
  scenario.vms[0].load = std::vector<LoadStep>{{0s, 1'000'000}};
  WatchedPool pool{scenario};
  REQUIRE(pool.run.command(actors::api::Migrate{{}, "a", {"h2"}}).ok());
  pool.wait_until([&] { return pool.places() == "a1a2b1c3"; });
  pool.fail(FaultKind::controller_killed, "");
  pool.fault(FaultKind::redis_emptied, "", 5s);
  pool.run.models().mend(FaultKind::controller_killed, {});
  pool.wait(29min);
  REQUIRE(pool.run.models().migrator().migrating(0));
  REQUIRE(pool.pool().migrations.empty());
  pool.wait(90s);
  CHECK_FALSE(pool.run.models().migrator().migrating(0));
  CHECK(pool.status().alerts.empty());
}

// The simulation's operator types the `nemuri recover` that the tail advises.
TEST_CASE(
    "advice: Redis forgets a broken postcopy, and its source returns after the VM's restart") {
  Scenario scenario = ServerPool::scenario({}, {{FaultKind::controller_killed, {}, 45s, 60s},
                                                {FaultKind::redis_emptied, {}, 46s, 55s},
                                                {FaultKind::host_crash, {"h2"}, 47s, 50s}});
  scenario.settings.migration.mode = actors::ports::MigrationMode::postcopy;
  WatchedPool pool{scenario};
  REQUIRE(pool.run.command(actors::api::Migrate{{}, "a", {"h2"}}).ok());
  pool.wait_until([&] { return pool.tail.contains("reports: resumed"); });
  pool.fail(FaultKind::postcopy_broken, "h1");
  pool.cut_off("h1");
  pool.wait(6min);
  REQUIRE(pool.places() == "a1b1c3");
  pool.run.models().world().define(1, 0);
  pool.run.models().world().begin(1, 0);
  pool.reconnect("h1");
  pool.wait_for(ReasonCode::incomplete_copy_left);
  REQUIRE(pool.places() == "a1a2b1c3");
  pool.wait_for(ReasonCode::repair_done);
  CHECK(pool.places() == "a2b1c3");
}

}  // namespace advice_test
