// `host.on_failure` on simulated servers. tests/room/room_test.py has a real power cut.
#include "drivers/sim/sim_hypervisor.h"
#include "tests/repair/server_pool.h"
#include "tests/sim/replays.h"

namespace failover_test {

using namespace server_pool;
using actors::OnFailure;

TEST_CASE(
    "failover: a dead host's VMs start on an awake host first, and on another after its boot") {
  ServerPool pool{OnFailure::restart};
  pool.fail(FaultKind::host_dead, "h1");
  pool.wait(60s);
  CHECK(pool.places() == "c3");  // "off" is not steady yet
  pool.wait(25s);
  CHECK(pool.places() == "a2c3");
  pool.wait_for(ReasonCode::repair_done);
  CHECK(pool.places() == "a2b4c3");
  tests::replay_everything(pool.run.models().store());
}

TEST_CASE(
    "failover: a dead host takes the controller along: the next one does not wait for a wake") {
  ServerPool pool{OnFailure::restart};
  pool.fail(FaultKind::host_dead, "h1");
  pool.fault(FaultKind::controller_killed, "", 10s);
  pool.wait(2min);
  CHECK(pool.places() == "a2c3");
}

TEST_CASE("failover: a host that does not wake holds nothing up") {
  ServerPool pool{OnFailure::fence};
  pool.fail(FaultKind::wake_never, "h4");
  pool.run.controller().command(actors::input::HostWanted{{"h4"}});
  pool.wait_until(
      [&] { return pool.pool().hosts.at({"h4"}).actor.state() == actors::HostState::faulty; });
  pool.fail(FaultKind::host_crash, "h1");
  pool.wait(2min);
  CHECK(pool.places() == "a2c3");
}

TEST_CASE("failover: if the chosen host does not wake, another one takes the VM") {
  ServerPool pool{OnFailure::restart};
  pool.run.controller().command(actors::input::MaintenanceAsked{{"h2"}});
  pool.fail(FaultKind::wake_never, "h4");
  pool.fail(FaultKind::host_dead, "h1");
  pool.wait_for(ReasonCode::failover_begun);
  pool.run.controller().command(actors::input::MaintenanceAsked{{"h2"}, false});
  pool.wait(4min);
  CHECK(pool.places() == "a2c3");
}

TEST_CASE("failover: a VM restarts on its own kind of CPU, even if it must share a core") {
  Scenario scenario = ServerPool::scenario(OnFailure::restart, {});
  scenario.hosts.pop_back();
  for (HostModel& host : scenario.hosts) {
    host.memory = {(host.plan.name.text == "h3" ? 20 : 10) << 20};
    host.cpu_generation = host.plan.name.text == "h2" ? 2 : 1;
  }
  scenario.settings.hosts.pop_back();
  scenario.vms[1].on = {"h2"};  // the fullest host, which nemuri would otherwise prefer
  for (VmModel& vm : scenario.vms)
    vm.binding = actors::ports::Binding{.exclusive = {"core 2"}};
  ServerPool pool{scenario};
  pool.fail(FaultKind::host_dead, "h1");
  pool.wait_for(ReasonCode::repair_done);
  CHECK(pool.places() == "a3b2c3");
}

TEST_CASE("failover: no VM boots while the dead host is on again, but cannot be asked") {
  ServerPool pool{OnFailure::restart};
  pool.fail(FaultKind::host_dead, "h1");
  pool.wait(2min);
  REQUIRE(pool.places() == "a2c3");  // b waits for the boot of h4
  pool.cut_off("h1");
  pool.run.models().mend(FaultKind::host_dead, {"h1"});
  pool.wait(6min);
  REQUIRE(pool.pool().hosts.at({"h4"}).actor.answers());
  CHECK(pool.places() == "a2c3");
  CHECK(pool.tail.contains("its BMC says that it is on again"));
  pool.reconnect("h1");
  pool.wait_for(ReasonCode::repair_done);
  CHECK(pool.places() == "a2b4c3");
}

TEST_CASE("failover: a VM that was left behind does not boot while its dead host is on again") {
  ServerPool pool{OnFailure::restart};
  pool.run.controller().command(actors::input::MaintenanceAsked{{"h4"}});
  pool.fail(FaultKind::host_dead, "h1");
  pool.wait_for(ReasonCode::repair_done);
  REQUIRE(pool.places() == "a2c3");
  pool.cut_off("h1");
  pool.run.models().mend(FaultKind::host_dead, {"h1"});
  pool.run.controller().command(actors::input::MaintenanceAsked{{"h4"}, false});
  pool.wait(5min);
  actors::RepairOptions options;
  SUBCASE("the operator says nothing about the host") {}
  SUBCASE("the operator vouches for the host") {
    options.host_is_off = true;
  }
  pool.run.recover({{}, "b", options}, {});
  pool.wait(6min);
  CHECK(pool.places() == std::string{options.host_is_off ? "a2b4c3" : "a2c3"});
}

TEST_CASE("recover: the operator's word that a host is off counts for one command only") {
  Scenario scenario = ServerPool::scenario(OnFailure::alert, {});
  scenario.hosts[0].plan.reads_power = scenario.settings.hosts[0].reads_power = false;
  ServerPool pool{scenario};
  pool.run.controller().command(actors::input::MaintenanceAsked{{"h4"}});
  pool.fail(FaultKind::host_dead, "h1");
  pool.wait(2min);
  pool.run.recover({{}, "h1", {.host_is_off = true}}, {});
  pool.wait_for(ReasonCode::repair_done);
  REQUIRE(pool.places() == "a2c3");
  REQUIRE(pool.pool().hosts.at({"h1"}).actor.record().is_dead());
  pool.run.controller().command(actors::input::MaintenanceAsked{{"h4"}, false});
  pool.wait(5min);

  std::string name;
  SUBCASE("the host") {
    name = "h1";
  }
  SUBCASE("the VM that was left behind") {
    name = "b";
  }
  pool.run.recover({{}, name, {}}, {});
  pool.wait(6min);
  CHECK(pool.places() == "a2c3");
  pool.run.recover({{}, name, {.host_is_off = true}}, {});
  pool.wait(6min);
  CHECK(pool.places() == "a2b4c3");
}

TEST_CASE("failover: a pause holds it up") {
  ServerPool pool{OnFailure::restart};
  pool.run.controller().command(
      actors::input::InhibitAsked{{{{}, {}, "pause"}, actors::Inhibit::pause}});
  pool.fail(FaultKind::host_dead, "h1");
  pool.wait(10min);
  CHECK(pool.said[ReasonCode::failover_begun] == 0);
}

TEST_CASE("failover: without the setting, or without proof, there is only an alert") {
  for (const auto& [setting, fault] : {std::pair{OnFailure::alert, FaultKind::host_dead},
                                       {OnFailure::restart, FaultKind::host_crash}}) {
    ServerPool pool{setting};
    pool.fail(fault, "h1");
    pool.wait(10min);
    CHECK(pool.places() == "c3");
    CHECK(pool.run.reconciler().alerts().open().size() == 1);
  }
}

TEST_CASE("failover: a host that hangs or is cut off loses its power first") {
  ServerPool pool{OnFailure::fence};
  SUBCASE("it hangs") {
    pool.fail(FaultKind::host_crash, "h1");
  }
  SUBCASE("it is cut off") {
    pool.cut_off("h1");
  }
  SUBCASE("it takes the controller along") {
    pool.fail(FaultKind::host_crash, "h1");
    pool.fault(FaultKind::controller_killed, "", 10s);
  }
  pool.wait(50s);
  CHECK(pool.said[ReasonCode::host_fenced] == 0);
  pool.wait_for(ReasonCode::repair_done);
  CHECK(pool.places() == "a2b4c3");
  CHECK(pool.said[ReasonCode::host_fenced] == 1);
}

TEST_CASE("failover: no host loses its power, and no VM runs twice") {
  ServerPool pool{OnFailure::fence};
  SUBCASE("most hosts are cut off") {
    pool.cut_off("h1");
    pool.cut_off("h3");
  }
  SUBCASE("half of the hosts are cut off") {
    pool.run.controller().command(actors::input::HostWanted{{"h4"}});
    pool.wait(5min);
    pool.cut_off("h1");
    pool.cut_off("h3");
  }
  SUBCASE("its address answers") {
    pool.fail(FaultKind::agent_dead, "h1");
    pool.fail(FaultKind::libvirtd_killed, "h1");
  }
  SUBCASE("its agent reports") {
    pool.fail(FaultKind::link_lost, "h1");
    pool.fail(FaultKind::address_silent, "h1");
  }
  SUBCASE("its VMs fit nowhere else") {
    for (const char* host : {"h2", "h4"})
      pool.run.controller().command(actors::input::MaintenanceAsked{{host}});
    pool.cut_off("h1");
  }
  SUBCASE("the pool is paused") {
    pool.run.controller().command(
        actors::input::InhibitAsked{{{{}, {}, "pause"}, actors::Inhibit::pause}});
    pool.cut_off("h1");
  }
  pool.wait(10min);
  CHECK(pool.places() == "a1b1c3");
}

TEST_CASE("failover: a host that has not returned from its reboot counts as silent") {
  ServerPool pool{OnFailure::fence};
  REQUIRE(pool.run.reboot({{}, actors::RebootAction::begin, {{"h2"}}, "me"}) == "");
  pool.wait_for(ReasonCode::reboot_announced);
  pool.cut_off("h1");
  pool.cut_off("h2");
  pool.wait(10min);
  CHECK(pool.said[ReasonCode::host_fenced] == 0);
}

TEST_CASE("failover: a BMC that said \"off\" while its host answered proves nothing") {
  Duration since{};
  SUBCASE("from the start") {}
  SUBCASE("later") {
    since = 1min;
  }
  ServerPool pool{OnFailure::restart, {{FaultKind::bmc_stale, {"h1"}, since, 1h}}};
  pool.wait(since * 5);
  CHECK(actors::status_of(pool.now, pool.run.reconciler()).warnings.size() == 1);
  pool.cut_off("h1");
  pool.wait(10min);
  CHECK(pool.pool().hosts.at({"h1"}).actor.state() == actors::HostState::unreachable);
  pool.run.recover({{}, "h1"}, {});
  pool.wait(1min);
  CHECK(pool.places() == "a1b1c3");
  CHECK(pool.said[ReasonCode::declared_dead] == 0);
}

TEST_CASE("failover: a new boot does not make a wrong BMC believable") {
  ServerPool pool{OnFailure::restart, {{FaultKind::bmc_stale, {"h1"}, {}, 1h}}};
  pool.cut_off("h1");
  pool.wait(1min);
  pool.fault(FaultKind::agent_renamed, "h4", 10s);  // it reports its own boot in the name of h1
  pool.wait(1min);
  pool.run.recover({{}, "h1"}, {});
  pool.wait(1min);
  CHECK(pool.said[ReasonCode::declared_dead] == 0);
}

TEST_CASE("failover: one late \"off\" does not cost `recover` its proof for good") {
  ServerPool pool{OnFailure::alert};
  pool.run.controller().command(actors::input::PowerDone{{"h1"}, actors::ports::Power::off, {}});
  pool.wait(2min);
  pool.fail(FaultKind::host_dead, "h1");
  pool.wait(80s);
  pool.run.recover({{}, "h1"}, {});
  pool.wait(1min);
  CHECK(pool.said[ReasonCode::declared_dead] == 1);
}

TEST_CASE("failover: a VM that fits nowhere raises an alert") {
  ServerPool pool{OnFailure::restart};
  pool.run.controller().command(actors::input::MaintenanceAsked{{"h4"}});
  pool.fail(FaultKind::host_dead, "h1");
  pool.wait_for(ReasonCode::repair_done);
  CHECK(pool.places() == "a2c3");
  CHECK(std::ranges::count(pool.run.reconciler().alerts().open(), actors::AlertKind::lost,
                           &actors::Alert::kind) == 1);

  actors::Alerts alerts = pool.run.reconciler().alerts();
  const auto appears = [&](const char* name) {
    const actors::Change line{
        actors::ActorKind::vm, "another UUID", name, {}, {}, {ReasonCode::first_seen}, {}, {}};
    alerts.on(pool.now, pool.pool().settings.alerts, {line});
    return std::ranges::count(alerts.open(), actors::AlertKind::lost, &actors::Alert::kind);
  };
  CHECK(appears("other") == 1);
  CHECK(appears("b") == 0);
}

TEST_CASE("failover: a new VM can be recovered as soon as it has started") {
  ServerPool pool{OnFailure::alert};
  const VmModel model{.name = "new", .on = {}, .memory = {1 << 20}, .load = {}};
  const actors::VmId id{7, 7};
  World& world = pool.run.models().world();
  const std::size_t vm = world.add_vm(id, model);
  pool.run.checker().expect_start(vm);
  pool.run.controller().keep_definition(summary_of(id, model), definition_of(id));
  pool.run.controller().command(actors::input::CreateAsked{id, {"h2"}, model.name, model.memory});
  pool.wait_for(ReasonCode::start_done);
  const auto* kept = pool.run.controller().definitions().find(id);
  REQUIRE(kept);
  CHECK(kept->host == HostId{"h2"});
  CHECK(kept->runs);
}

}  // namespace failover_test
