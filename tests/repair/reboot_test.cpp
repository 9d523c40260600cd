// `nemuri reboot` on simulated servers. tests/room/room_test.py has a real one.
#include "tests/repair/server_pool.h"
#include "tests/sim/replays.h"

namespace reboot_test {

using namespace server_pool;
using actors::RebootAction;
using actors::RebootStep;

struct RebootPool : ServerPool {
  const actors::RebootPlan& plan() const { return pool().reboot.plan(); }
  void wait_for_step(RebootStep step) {
    wait_until([&] { return run.reconciler().leads() && plan().step == step; });
  }
  std::string send(RebootAction action, std::vector<HostId> hosts = {}, bool has_command = false) {
    return run.reboot({{}, action, std::move(hosts), "me", has_command, "it has failed"});
  }
  bool in_maintenance(const char* host) const {
    return pool().hosts.at({host}).actor.in_maintenance();
  }
  void check_all_is_given_back() {
    wait(2s);
    CHECK(run.reconciler().alerts().open().empty());
    for (const auto& [id, host] : pool().hosts)
      CHECK_FALSE(host.actor.in_maintenance());
    for (const actors::Inhibitor& one : pool().inhibitors.all())
      CHECK(one.what == actors::Inhibit::grace);
  }
};

TEST_CASE_FIXTURE(RebootPool, "reboot: empty hosts come first, and each VM moves once") {
  REQUIRE(send(RebootAction::begin) == "");
  wait_for_step(RebootStep::done);
  CHECK(plan().done == std::vector<HostId>{{"h2"}, {"h4"}, {"h3"}, {"h1"}});
  CHECK(said[ReasonCode::reboot_announced] == 4);
  CHECK(run.checker().migrations() == 3);
  CHECK(places().size() == 6);
  check_all_is_given_back();
  tests::replay_everything(run.models().store());
}

TEST_CASE("reboot: an empty host that somebody needs awake is not rebooted") {
  const actors::api::Inhibit backup{{}, "h2", "backup"};
  actors::api::Inhibit over = backup;
  over.end = true;
  RebootPool pool;
  SUBCASE("the inhibitor is there first") {
    REQUIRE(pool.run.command(backup).ok());
    CHECK(pool.send(RebootAction::begin, {{"h2"}}).contains("h2 is inhibited by backup"));
    return;
  }
  SUBCASE("it comes before the operator's command") {
    REQUIRE(pool.send(RebootAction::begin, {{"h2"}}) == "");
    REQUIRE(pool.run.command(backup).ok());
  }
  SUBCASE("it comes during the operator's command") {
    REQUIRE(pool.send(RebootAction::begin, {{"h2"}}, true) == "");
    pool.wait_for_step(RebootStep::command);
    REQUIRE(pool.run.command(backup).ok());
    REQUIRE(pool.send(RebootAction::succeeded, {{"h2"}}, true) == "");
  }
  pool.wait(5min);
  REQUIRE(pool.in_maintenance("h2"));
  CHECK(pool.said[ReasonCode::host_reboots] == 0);
  REQUIRE(pool.run.command(over).ok());
  pool.wait_for(ReasonCode::reboot_passed);
}

TEST_CASE_FIXTURE(RebootPool, "reboot: a plain inhibitor against sleep does not hold it up") {
  REQUIRE(run.command(actors::api::Inhibit{{}, "h2", "awake", actors::Inhibit::sleep}).ok());
  REQUIRE(send(RebootAction::begin, {{"h2"}}) == "");
  wait_for(ReasonCode::reboot_passed);
}

TEST_CASE_FIXTURE(RebootPool, "reboot: a dry run that begins in the middle reboots no host") {
  REQUIRE(send(RebootAction::begin, {{"h2"}}, true) == "");
  wait_for_step(RebootStep::command);
  actors::Settings settings = pool().settings;
  settings.dry_run = true;
  run.restart(settings);
  wait(5s);
  REQUIRE(send(RebootAction::succeeded, {{"h2"}}, true) == "");
  wait(5min);
  REQUIRE(plan().step == RebootStep::reboot);
  CHECK(said[ReasonCode::host_reboots] == 0);
  settings.dry_run = false;
  run.restart(settings);
  wait_for(ReasonCode::reboot_passed);
}

TEST_CASE("reboot: the controller or Redis fails at any step: the host reboots once") {
  for (const FaultKind kind :
       {FaultKind::controller_killed, FaultKind::lease_lost, FaultKind::redis_emptied})
    for (const ReasonCode after :
         {ReasonCode::host_maintained, ReasonCode::host_reboots, ReasonCode::reboot_announced}) {
      RebootPool pool;
      REQUIRE(pool.send(RebootAction::begin, {{"h3"}}) == "");
      pool.wait_for(after);
      pool.fault(kind, "", 8s);
      pool.wait_for(ReasonCode::reboot_passed);
      CHECK(pool.pool().hosts.at({"h3"}).actor.boot().text == "boot-1-of-h3");
      pool.check_all_is_given_back();
    }
}

TEST_CASE_FIXTURE(RebootPool, "reboot: a host waits for its command, and a failure stops all") {
  REQUIRE(send(RebootAction::begin, {{"h2"}, {"h3"}}, true) == "");
  wait(5min);
  REQUIRE(plan().step == RebootStep::command);
  CHECK(send(RebootAction::succeeded, {{"h3"}}) != "");
  CHECK(send(RebootAction::failed, {{"h2"}}) == "");
  wait(1min);
  CHECK(said[ReasonCode::host_reboots] == 0);
  CHECK(in_maintenance("h2"));
  CHECK(run.reconciler().alerts().open().at(0).kind == actors::AlertKind::reboot_stuck);
  CHECK(send(RebootAction::begin, {{"h2"}}).contains("maintenance --end h2"));
  CHECK(pool().reboot.activity().contains("nemuri reboot h3 -- COMMAND"));
  CHECK(send(RebootAction::resume) != "");
  CHECK(send(RebootAction::resume, {}, true) == "");
  for (const char* host : {"h2", "h3"}) {
    wait_for_step(RebootStep::command);
    CHECK(send(RebootAction::succeeded, {{host}}) == "");
  }
  wait_for_step(RebootStep::done);
  check_all_is_given_back();
}

TEST_CASE_FIXTURE(
    RebootPool,
    "reboot: a host that returns unfit stays in maintenance, and the next is not touched") {
  REQUIRE(send(RebootAction::begin, {{"h2"}, {"h3"}}) == "");
  wait_for(ReasonCode::reboot_announced);
  SUBCASE("it does not return") {
    fail(FaultKind::host_crash, "h2");
  }
  SUBCASE("it lacks its storage") {
    fail(FaultKind::storage_lost, "h2");
  }
  wait_for_step(RebootStep::stopped);
  CHECK(in_maintenance("h2"));
  CHECK(places() == "a1b1c3");
}

TEST_CASE_FIXTURE(RebootPool, "reboot: a VM that cannot leave is named before anything begins") {
  run.controller().command(actors::input::MaintenanceAsked{{"h4"}});
  CHECK(send(RebootAction::begin).contains(" b on h1: no host that may take VMs has room"));
  CHECK(plan().step == RebootStep::done);
}

TEST_CASE_FIXTURE(RebootPool, "reboot: if a VM stays after all, its host is given back") {
  REQUIRE(send(RebootAction::begin, {{"h3"}}) == "");
  run.controller().command(actors::input::InhibitAsked{{{vm_id(2), {}, "backup"}}});
  wait_for_step(RebootStep::stopped);
  CHECK_FALSE(in_maintenance("h3"));
}

TEST_CASE_FIXTURE(RebootPool, "reboot: no VM moves to an older QEMU") {
  REQUIRE(send(RebootAction::begin, {{"h3"}}, true) == "");
  wait_for_step(RebootStep::command);
  run.models().hypervisor().upgrade_qemu(2);
  send(RebootAction::succeeded, {{"h3"}});
  wait_for_step(RebootStep::done);
  run.controller().command(actors::input::MoveAsked{vm_id(2), {"h3"}});
  wait(1min);
  REQUIRE(places() == "a1b1c3");
  run.controller().command(actors::input::HostWanted{{"h4"}});  // so that its version is known
  wait(5min);
  CHECK(send(RebootAction::begin, {{"h3"}}).contains("c on h3"));
  REQUIRE(send(RebootAction::begin, {{"h2"}, {"h3"}}, true) == "");
  wait_for_step(RebootStep::command);
  send(RebootAction::succeeded, {{"h2"}});  // but without an upgrade
  wait_for_step(RebootStep::drain);
  wait(10min);
  CHECK(places() == "a1b1c3");
}

}  // namespace reboot_test
