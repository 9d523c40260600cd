// `nemuri recover` on simulated hosts. tests/lab/recover_test.py has the same on real ones.
#include <doctest/doctest.h>

#include "tests/sim/replays.h"
#include "tools/sim/experiments/simulation.h"

namespace repair_test {

using namespace std::chrono_literals;
using namespace drivers::sim;
using actors::ReasonCode;

/// h1 runs the VMs a and b. h2 is awake, and has room for one of them. h3 sleeps.
struct BrokenPool {
  static Scenario scenario() {
    auto out = std::get<Scenario>(read_scenario(R"(
length: 1h
conf: {migration: {mode: postcopy, resume_tries: 0}}
link: {bandwidth_mb_s: 100}
hosts:
  - {name: h1, cores: 4, memory: 16GiB, may_sleep: false}
  - {name: h2, cores: 4, memory: 7GiB, may_sleep: false}
  - {name: h3, cores: 4, memory: 7GiB, asleep: true}
vms:
  - {name: a, on: h1, memory: 4GiB, load: [{at: 0s, cpu: 1%}]}
  - {name: b, on: h1, memory: 4GiB, load: [{at: 0s, cpu: 1%}]})"));
    out.settings.snapshot_every = 5s;
    return out;
  }

  explicit BrokenPool(bool journal = true)
      : run{scenario(),
            {.journal = journal,
             .changed =
                 [this](const auto& line) {
                   ++said[line.reason.code];
                   tail += line.name + ": " + to_text(line.reason) + "\n";
                 },
             .definitions = true}} {
    run.models().store().keep_stats(1h);
    wait(30s);
  }
  void wait(Duration time) { run.run_until(now += time); }
  void wait_for(ReasonCode code, int times = 1) {
    for (const Instant end = now + 5min; said[code] < times && now < end;)
      wait(1ms);
    REQUIRE_MESSAGE(said[code] >= times, tail);
  }
  void fault(FaultKind kind, const char* host, Duration time) {
    run.models().fail(kind, {host}, {});
    wait(time);
    run.models().mend(kind, {host});
  }
  void kill_h1() {
    run.models().fail(FaultKind::switched_off, {"h1"}, {});
    wait(30s);
  }
  void break_migration() {
    run.controller().command(actors::input::MoveAsked{vm_id(0), {"h2"}});
    wait(10s);
    fault(FaultKind::postcopy_broken, "h1", 1s);
    wait_for(ReasonCode::needs_operator);
  }
  World& world() { return run.models().world(); }
  /// The hosts with a domain of a, and then those of b.
  std::string places() {
    CHECK(run.checker().broken().empty());
    std::string out;
    for (const Vm& vm : world().vms())
      for (const std::size_t host : vm.on)
        out += vm.model.name + std::to_string(host + 1);
    return out;
  }

  std::map<ReasonCode, int> said;
  std::string tail;
  Instant now{};
  experiments::Simulation run;
};

const actors::api::Recover kDeadHost{{}, "h1", {.host_is_off = true}};

TEST_CASE_FIXTURE(BrokenPool,
                  "repair: the VMs of a dead host start elsewhere, and a replay agrees") {
  kill_h1();
  run.recover(kDeadHost);
  wait_for(ReasonCode::repair_done);
  CHECK(places() == "a2b3");
  tests::replay_everything(run.models().store());
}

TEST_CASE_FIXTURE(BrokenPool, "repair: a VM that was recovered and deleted does not autostart") {
  world().mark_for_autostart(0);
  kill_h1();
  run.recover(kDeadHost);
  wait_for(ReasonCode::repair_done);
  REQUIRE(places() == "a2b3");
  world().wish(0, Wish::off);
  world().undefine(1, 0);
  world().end(1, 0, actors::ports::ShutoffReason::destroyed);
  wait(10s);
  REQUIRE_FALSE(run.reconciler().pool().inventory.all().contains(vm_id(0)));
  SUBCASE("under the same controller") {}
  SUBCASE("under the next controller") {
    fault(FaultKind::controller_killed, "", 10s);
  }
  SUBCASE("after the end of the maintenance") {
    run.controller().command(actors::input::MaintenanceAsked{{"h1"}, false});
  }
  run.models().mend(FaultKind::switched_off, {"h1"});
  wait_for(ReasonCode::autostart_outdated);
  run.controller().command(actors::input::MaintenanceAsked{{"h1"}, false});
  wait(10min);
  CHECK(!places().contains('a'));
}

TEST_CASE_FIXTURE(BrokenPool, "repair: snapshots wait in Redis while the target may have the VM") {
  world().snapshots(0).resize(1);
  run.controller().command(actors::input::MoveAsked{vm_id(0), {"h2"}});
  wait_for(ReasonCode::definition_saved);
  run.models().fail(FaultKind::agent_silent, {"h2"}, {});  // so it never lists the VM
  wait(10s);
  fault(FaultKind::host_crash, "h1", 1s);
  wait_for(ReasonCode::lost);
  run.models().fail(FaultKind::link_lost, {"h2"}, {});
  run.controller().command(actors::input::MaintenanceAsked{{"h2"}, true});
  wait(1s);
  fault(FaultKind::controller_killed, "", 5s);
  wait(3min);
  const actors::Pool& pool = run.reconciler().pool();
  REQUIRE(pool.inventory.at(vm_id(0)).on({"h1"}).is_shut_off());
  REQUIRE(pool.connected({"h1"}));
  REQUIRE_FALSE(pool.connected({"h2"}));
  CHECK(run.models().store().has_snapshots(vm_id(0)));
}

TEST_CASE("repair: the controller or Redis fails at any step: each VM starts once") {
  for (const FaultKind kind :
       {FaultKind::controller_killed, FaultKind::lease_lost, FaultKind::redis_emptied})
    for (const ReasonCode after :
         {ReasonCode::repair_waits, ReasonCode::declared_dead, ReasonCode::repair_step_done})
      for (const Duration delay : {3ms, 12ms, 18ms, 25ms, 300ms}) {
        BrokenPool pool{false};
        INFO(actors::name_of(kind), " ", delay.count(), " ms after ", actors::name_of(after), "\n",
             pool.tail);
        pool.kill_h1();
        pool.run.recover(kDeadHost);
        pool.wait_for(after);
        pool.wait(delay);
        pool.fault(kind, "", 8s);
        pool.wait_for(ReasonCode::repair_done);
        CHECK(pool.places() == "a2b3");
      }
}

TEST_CASE_FIXTURE(BrokenPool,
                  "repair: a controller that starts much later does not follow the old plan") {
  kill_h1();
  run.recover(kDeadHost);
  wait_for(ReasonCode::repair_waits);
  fault(FaultKind::controller_killed, "", 16min);
  wait_for(ReasonCode::repair_failed);
  CHECK(places() == "a2");
}

TEST_CASE_FIXTURE(BrokenPool,
                  "repair: the host returns while the operator reads: nothing is done") {
  kill_h1();
  run.recover(kDeadHost, 20s);
  wait(5s);
  run.models().mend(FaultKind::switched_off, {"h1"});
  wait_for(ReasonCode::repair_failed);
  CHECK(said[ReasonCode::declared_dead] + said[ReasonCode::repair_step_done] == 0);
}

TEST_CASE_FIXTURE(BrokenPool, "repair: a plan that nemuri has not made is refused") {
  const actors::VmRepair a{.id = vm_id(0), .steps = {{actors::RepairAction::discard, {"h1"}}}};
  run.controller().command(actors::input::RepairAsked{{.question = {.vm = a.id}, .vms = {a}}});
  wait_for(ReasonCode::repair_failed);
  CHECK(places() == "a1b1");
}

TEST_CASE_FIXTURE(BrokenPool, "repair: a broken postcopy is resumed") {
  break_migration();
  SUBCASE("at once") {}
  SUBCASE("after a repair that has failed") {
    run.recover({{}, "a"});
    fault(FaultKind::postcopy_broken, "h1", 3min);
    CHECK(said[ReasonCode::repair_failed] == 1);
    CHECK(places() == "a1a2b1");
  }
  run.recover({{}, "a"});
  wait_for(ReasonCode::repair_done);
  CHECK(places() == "a2b1");
  CHECK(said[ReasonCode::start_done] == 0);
  tests::replay_everything(run.models().store());
}

TEST_CASE_FIXTURE(BrokenPool,
                  "repair: a VM that is given up boots, also if the controller dies half way") {
  break_migration();
  run.recover({{}, "a", {.give_up = true}});
  wait_for(ReasonCode::repair_step_done);
  fault(FaultKind::controller_killed, "", 3s);
  wait_for(ReasonCode::repair_done);
  CHECK(places() == "a1b1");
  CHECK(said[ReasonCode::start_done] == 1);
}

TEST_CASE_FIXTURE(BrokenPool,
                  "repair: its owner starts the VM between two steps: that copy stays") {
  break_migration();
  run.recover({{}, "a", {.give_up = true}});
  wait_for(ReasonCode::repair_step_done);
  world().end(0, 0, actors::ports::ShutoffReason::destroyed);
  world().begin(0, 0);
  wait_for(ReasonCode::repair_failed);
  CHECK(tail.contains("somebody has started the VM on h1"));
  CHECK(places() == "a1b1");
}

TEST_CASE_FIXTURE(BrokenPool,
                  "repair: the copy that should stay has ended: the other one is not destroyed") {
  world().begin(1, 0);
  wait(5s);
  run.recover({{}, "a", {.keep = HostId{"h2"}}});
  const auto& repair = run.reconciler().pool().repair;
  while (!(repair && repair->current()) && now < Instant{1min})
    wait(1ms);
  SUBCASE("it has crashed") {
    world().end(1, 0, actors::ports::ShutoffReason::crashed);
  }
  SUBCASE("it is paused") {
    world().set_state(1, 0, actors::ports::DomainState::paused, false);
  }
  wait_for(ReasonCode::repair_failed);
  CHECK(world().domain(0, 0) != nullptr);
}

TEST_CASE_FIXTURE(BrokenPool,
                  "repair: the host of a boot is silent for a moment: the VM still boots") {
  break_migration();
  run.recover({{}, "a", {.give_up = true}});
  wait_for(ReasonCode::start_asked);
  CHECK(places() == "b1");  // the pool has seen both incomplete copies end
  fault(FaultKind::libvirtd_killed, "h1", 8s);
  REQUIRE(said[ReasonCode::not_started] == 1);
  wait_for(ReasonCode::repair_done);
  CHECK(places() == "a1b1");
}

TEST_CASE_FIXTURE(BrokenPool, "repair: a target is silent for a while") {
  kill_h1();
  run.recover(kDeadHost);
  wait_for(ReasonCode::declared_dead);
  run.models().fail(FaultKind::agent_dead, {"h3"}, {});
  fault(FaultKind::controller_killed, "", 20s);
  wait(1min);
  INFO(tail);
  CHECK(run.reconciler().pool().repair.value().activity() == "it waits until h3 is awake");
  SUBCASE("it returns") {
    run.models().mend(FaultKind::agent_dead, {"h3"});
    wait_for(ReasonCode::repair_done);
    CHECK(places() == "a2b3");
  }
  SUBCASE("it does not") {
    wait(12min);
    wait_for(ReasonCode::repair_failed);
    CHECK(said[ReasonCode::left_behind] == 1);
    CHECK(places() == "a2");
  }
}

}  // namespace repair_test
