// Moves that an earlier controller left, of which no looks tell, or not all: it was killed, and
// then something else broke.
#include <doctest/doctest.h>

#include "actors/pool/start_checks.h"
#include "tests/actors/restarted.h"

namespace restarted {

static void find_own_postcopy(RestartedController& life) {
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(1s);
}

// The controller is killed, then the VM ends on its target. Perhaps somebody destroyed it there.
TEST_CASE(
    "reconciler: killed, then it ended on its target: not started, told once, in each order") {
  for (const int sequence : {0, 1, 2, 3}) {
    CAPTURE(sequence);
    RestartedController life;
    life.there = {{kSource, paused_postcopy_failed}};
    if (sequence == 0) life.read(SavedStage::moving);
    life.meet(kSource);
    if (sequence == 1) life.read(SavedStage::moving);
    CHECK(life.record() == nullptr);  // its target may have it
    life.meet(kTarget);
    if (sequence == 2) life.read(SavedStage::moving);
    CHECK(life.record() == nullptr);  // or the third host
    life.meet(kOther);
    if (sequence == 3) life.read(SavedStage::moving);
    life.run(31s);  // its target might say that it has crashed
    CHECK(life.said(ReasonCode::adopted_saved) + life.said(ReasonCode::adopted) == 1);
    life.run(40s);
    CHECK(life.marks == std::vector{SavedStage::vanished});
    CHECK(life.destroyed + life.starts == 0);
    CHECK(life.alerts == std::map<AlertKind, int>{{AlertKind::lost, 1}});
    life.check_replays();
  }
}

TEST_CASE("reconciler: killed, then its target crashed, as its boot shows: started anew") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy_failed}};
  life.meet_all();
  ports::SavedMigration move = move_of(SavedStage::moving);
  move.target_boot = "an earlier boot";
  life.read(std::vector{move});
  life.run(80s);
  CHECK(life.starts == 1);
  CHECK(life.seen().vms.at(kVm).actor.host() == kSource);
  CHECK_FALSE(takes_vms(life.seen().hosts.at(kTarget)));  // it gets no other VM for a while
  life.turn({input::MaintenanceAsked{kTarget, false}});
  CHECK_FALSE(life.seen().hosts.at(kTarget).actor.quarantined_until());
  life.check_replays();
}

TEST_CASE("reconciler: killed, the VM was shut down, and its target reboots later: not started") {
  Settings settings = pool();
  settings.startup_timeout = 1min;
  RestartedController life{settings};
  life.there = {{kSource, paused_postcopy_failed}};
  life.recall_old_definition(ports::ShutoffReason::shut_down,
                             kTarget);  // so this end does not look new
  ports::SavedMigration move = move_of(SavedStage::moving);
  move.target_boot = "boot of " + kTarget.text;
  life.read(std::vector{move});
  life.meet(kSource);
  life.meet(kTarget);
  life.run(31s);  // after a crash, the agent would have reported a new boot by now
  REQUIRE(life.record() == nullptr);  // waits for the third host
  life.turn({input::Disconnected{kTarget, "rebooting"}});
  life.endings.erase(kTarget);
  life.meet(kTarget, "next boot of ");
  life.meet(kOther);
  life.run(2min);
  CHECK(life.starts == 0);
  CHECK(life.said(ReasonCode::lost) == 1);
  life.check_replays();
}

TEST_CASE("reconciler: a VM with shared memory failed to leave: its host's samples are outdated") {
  RestartedController life;
  life.there = {{kSource, paused_migrating}, {kTarget, paused_migrating}};
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(1s);
  REQUIRE(life.record() != nullptr);
  const ports::VmRequirements requirements{.vm = kVm, .name = "a", .fills_memory = true};
  life.turn({input::Inspected{kSource, ports::Inspection{.vms = {requirements}}}});
  life.there = {{kSource, running}};
  life.run(5s);
  REQUIRE(life.record() == nullptr);
  CHECK(life.seen().hosts.at(kSource).filled_at);
  life.check_replays();
}

TEST_CASE("reconciler: killed, then its source died: half a guest at its target: lost, told once") {
  Settings settings = pool();
  settings.migration.on_lost = OnLost::leave;
  RestartedController life{settings};
  life.there = {{kSource, shut_off}, {kTarget, running_postcopy_failed}};
  life.meet_all();
  life.read(SavedStage::moving);
  life.run(20s);
  CHECK(life.said(ReasonCode::lost) == 1);
  CHECK(life.alerts == std::map<AlertKind, int>{{AlertKind::lost, 1}});
  CHECK(life.marks == std::vector{SavedStage::vanished});  // only the target showed the switch
  CHECK(life.destroyed == 0);
  CHECK(life.seen().hosts.at(kTarget).watched().contains(kVm));
  life.run(20min);
  CHECK(life.said(ReasonCode::other_end_missing) == 0);  // that is known
  CHECK_FALSE(
      life.seen().hosts.at(kTarget).actor.quarantined_until());  // it was not the target's fault
  life.check_replays();
}

TEST_CASE(
    "reconciler: killed during a restart, and somebody may have destroyed the VM: left alone") {
  RestartedController life;
  life.there = {{kSource, shut_off}};
  life.endings[kSource] = ports::ShutoffReason::destroyed;
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(1min);
  CHECK(life.starts == 0);
  CHECK(life.said(ReasonCode::ended_moving) == 1);
  CHECK(life.marks == std::vector{SavedStage::vanished});
  life.check_replays();
}

TEST_CASE("reconciler: killed, then lost, and a host does not speak: started once it does") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy_failed}};
  ports::SavedMigration move = move_of(SavedStage::moving);
  move.target_boot = "an earlier boot";
  life.read(std::vector{move});
  life.meet(kSource);
  life.meet(kTarget);
  life.run(29s);
  CHECK(life.record() == nullptr);
  life.run(1min);
  CHECK(life.record() != nullptr);
  CHECK(life.starts == 0);  // the third host may run the VM
  life.meet(kOther);
  life.run(30s);
  CHECK(life.starts == 1);
}

TEST_CASE("reconciler: killed, and nothing is left of its move: not started, told once") {
  RestartedController life;
  life.meet_all();
  life.read(SavedStage::moving);
  life.run(20s);
  CHECK(life.starts == 0);
  CHECK(life.said(ReasonCode::lost) == 1);
  CHECK(life.alerts[AlertKind::lost] == 1);
  CHECK(life.marks == std::vector{SavedStage::vanished});
  CHECK(life.record() == nullptr);
  SUBCASE("also by the next controller") {
    RestartedController next;
    next.meet_all();
    next.read(SavedStage::vanished);
    next.run(20s);
    CHECK(next.said(ReasonCode::lost) == 0);
    CHECK(next.drops == 0);
  }
  SUBCASE("somebody starts it: its definition is kept no more") {
    life.there[kOther] = running;
    life.turn({input::DomainEvent{{kOther, kVm, ports::DomainEvent::started}}});
    life.run(1s);
    CHECK(life.drops == 1);
    CHECK(life.seen().inventory.unfollowed().empty());
  }
  life.check_replays();
}

TEST_CASE("reconciler: lost while that could not be kept: it is with the next lease") {
  RestartedController life;
  life.meet_all();
  life.read(SavedStage::moving);
  life.run(20s);
  life.turn({input::Leading{2}});
  life.read(SavedStage::moving);
  life.run(20s);
  CHECK(life.marks == std::vector{SavedStage::vanished, SavedStage::vanished});
  CHECK(life.said(ReasonCode::lost) == 1);
}

TEST_CASE("reconciler: the VM of a kept move is whole: its definition is dropped") {
  for (const HostId& host : {kSource, kTarget, kOther})
    for (const SavedStage stage : {SavedStage::moving, SavedStage::lost}) {
      RestartedController life;
      life.there[host] = running;
      life.read(stage);
      life.meet_all();
      life.run(5s);
      CHECK(life.record() == nullptr);
      CHECK(life.drops == 1);
      CHECK(life.seen().inventory.unfollowed().empty());
      CHECK(life.seen().vms.at(kVm).actor.host() == host);
    }
}

TEST_CASE("reconciler: a kept move waits for one of its hosts: the status shows it meanwhile") {
  RestartedController life;
  life.there[kSource] = running;
  life.read(SavedStage::moving);
  life.meet(kSource);
  life.run(5s);
  REQUIRE(life.status()["migrations"].size() == 1);
  CHECK(life.status()["migrations"][0]["target"] == kTarget.text);
  life.meet(kTarget);
  CHECK(life.status()["migrations"].empty());
}

TEST_CASE("reconciler: a kept move that both ends show: as any that is found under way") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.read(SavedStage::moving);
  life.meet_all();
  REQUIRE(life.record() != nullptr);
  life.run(5s);
  CHECK(life.record()->phase() == Phase::resumed);
  life.there = {{kTarget, running_migrated}};
  life.run(5s);
  CHECK(life.record() == nullptr);
  CHECK(life.drops == 1);
  life.check_replays();
}

TEST_CASE("reconciler: dry run: kept moves are looked at, and nothing is done about them") {
  Settings settings = pool();
  settings.dry_run = true;
  RestartedController life{settings};
  life.there = {{kSource, paused_postcopy_failed}};
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(2min);
  CHECK(life.said(ReasonCode::lost) == 1);
  CHECK(life.marks.empty());
  CHECK(life.drops + life.destroyed + life.starts == 0);
}

TEST_CASE("reconciler: a move whose VM was lost is over, so it cannot be why the VM runs twice") {
  RestartedController life;
  life.read(SavedStage::lost);
  CHECK_FALSE(is_ours(life.seen().inventory.at(kVm), {kSource, kTarget}, true));
}

TEST_CASE("reconciler: killed, then the VM runs on both ends: only our target's copy is paused") {
  using Sequence = std::vector<HostId>;
  for (const Sequence& sequence :
       {Sequence{kSource, kTarget}, Sequence{kTarget, kSource}, Sequence{kSource, kTarget, kOther},
        Sequence{kTarget, kSource, kOther}})
    for (const bool started_by_hand : {false, true}) {
      CAPTURE(sequence.front().text);
      CAPTURE(sequence.size());
      CAPTURE(started_by_hand);
      RestartedController life;
      life.there = {{kSource, running}, {kTarget, running_migrated}};
      ports::SavedMigration move = move_of(SavedStage::moving);
      move.source_domain_id = started_by_hand ? 7 : 1;
      life.read(std::vector{move});
      for (const HostId& host : sequence)
        life.meet(host);
      life.run(1min);
      CHECK(life.suspended_on == (started_by_hand ? std::set<HostId>{} : std::set{kTarget}));
    }
}

TEST_CASE(
    "reconciler: killed, its target has nothing, then the owner moves the VM there: not paused") {
  RestartedController life;
  life.there = {{kSource, running}, {kOther, running}};
  life.busy = kSource;  // it lies
  life.busy_with = ports::Job::migration;
  life.read(SavedStage::moving);
  life.meet_all({kOther, kTarget, kSource});
  life.run(10s);
  life.there = {{kSource, running}, {kTarget, running_migrated}};
  life.turn({input::DomainEvent{{kOther, kVm, ports::DomainEvent::stopped_migrated}},
             input::DomainEvent{{kTarget, kVm, ports::DomainEvent::resumed_migrated}}});
  life.run(1s);
  life.busy = {};
  life.run(1min);
  CHECK(life.suspended_on.empty());
  CHECK(!life.tail().contains("NEEDS OPERATOR"));
  CHECK(life.said(ReasonCode::runs_on_both) > 0);
}

TEST_CASE(
    "reconciler: started on its source before the target's events arrive: it is found there") {
  using ports::DomainEvent;
  RestartedController life;
  find_own_postcopy(life);
  life.there = {{kSource, running}};
  life.turn({input::DomainEvent{{kSource, kVm, DomainEvent::stopped_migrated}},
             input::DomainEvent{{kSource, kVm, DomainEvent::started}},
             input::DomainEvent{{kTarget, kVm, DomainEvent::resumed_migrated}},
             input::DomainEvent{{kTarget, kVm, DomainEvent::shut_down}}});
  life.run(5s);
  REQUIRE(life.seen().vms.contains(kVm));
  CHECK(life.seen().vms.at(kVm).actor.host() == kSource);
}

TEST_CASE("reconciler: paused by its owner, then libvirtd died: it has stayed, and stays paused") {
  RestartedController life;
  life.there = {{kSource, paused_migrating}};
  life.jobs = false;
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(10s);
  CHECK(life.record() == nullptr);
  CHECK(life.seen().vms.at(kVm).manual_action == ReasonCode::paused_by_owner);
  CHECK(life.destroyed + life.starts == 0);
}

TEST_CASE("reconciler: killed during a restart, and the VM ended on its target: not started") {
  for (const auto how : {ports::ShutoffReason::shut_down, ports::ShutoffReason::destroyed}) {
    RestartedController life;
    life.there = {{kSource, paused_postcopy_failed}, {kTarget, shut_off}};
    life.endings[kTarget] = how;
    ports::SavedMigration move = move_of(SavedStage::moving);
    move.target_boot = "an earlier boot";
    life.read(std::vector{move});
    life.meet_all();
    life.run(1min);
    CHECK(life.starts == 0);
  }
}

TEST_CASE("reconciler: a host that does not answer may hide the rest of an incomplete copy") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy_failed}};
  life.meet(kSource);
  life.meet(kOther);
  life.run(10min);
  REQUIRE(life.said(ReasonCode::other_end_missing) == 1);
  const auto hides = [&] { return may_hide(life.seen(), life.seen().hosts.at(kTarget), kVm); };
  CHECK(hides());
  SUBCASE("that host answers") {
    life.meet(kTarget);
  }
  SUBCASE("its operator says that it is off") {
    life.turn({input::MaintenanceAsked{kTarget, true}});
  }
  CHECK_FALSE(hides());
}

TEST_CASE("reconciler: its owner ran it on a third host, which kept no trace: not restarted") {
  for (const bool ran : {false, true}) {
    RestartedController life;
    life.there = {{kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}};
    life.read(SavedStage::moving);
    life.meet_all();
    life.run(1s);
    if (ran) life.turn({input::DomainEvent{{kOther, kVm, ports::DomainEvent::started}}});
    life.there[kTarget] = shut_off;
    life.endings[kTarget] = ports::ShutoffReason::crashed;
    life.turn({input::DomainEvent{{kTarget, kVm, ports::DomainEvent::stopped_failed}}});
    life.run(1min);
    CHECK(life.starts == (ran ? 0 : 1));
    CHECK(life.record() == nullptr);
    life.check_replays();
  }
}

TEST_CASE("reconciler: an earlier loss on a third host does not prevent a restart") {
  RestartedController life;
  life.recall_old_definition(ports::ShutoffReason::crashed);
  life.there[kSource] = paused_postcopy_failed;
  life.there[kTarget] = running_postcopy_failed;
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(1s);
  life.there[kTarget] = shut_off;
  life.endings[kTarget] = ports::ShutoffReason::crashed;
  life.turn({input::DomainEvent{{kTarget, kVm, ports::DomainEvent::stopped_failed}}});
  life.run(1min);
  CHECK(life.starts == 1);
}

// Its owner moved it back, and may have changed its disks. So the saved definition may be old.
TEST_CASE(
    "reconciler: killed, then somebody migrates it between the same hosts: not started anew") {
  for (const std::int64_t run : {1, 7})  // the source shows run 1
    for (const bool read_first : {true, false}) {
      RestartedController life;
      life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
      ports::SavedMigration move = move_of(SavedStage::moving);
      move.source_domain_id = run;
      if (read_first) life.read(std::vector{move});
      life.meet_all();
      if (!read_first) life.read(std::vector{move});
      life.run(1s);
      life.there = {{kSource, paused_postcopy_failed}, {kTarget, shut_off}};
      life.endings[kTarget] = ports::ShutoffReason::crashed;
      life.turn({input::DomainEvent{{kTarget, kVm, ports::DomainEvent::crashed}}});
      life.run(1min);
      CHECK(life.starts == (run == 1 ? 1 : 0));
      life.check_replays();
    }
}

TEST_CASE("reconciler: killed, then somebody moves it on and loses it: the remains are reported") {
  RestartedController life;
  life.there = {{kTarget, paused_postcopy_failed}};
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(6min);
  CHECK(life.record() == nullptr);
  CHECK(life.said(ReasonCode::other_end_missing) == 1);
  CHECK(life.destroyed + life.starts + life.drops == 0);
}

TEST_CASE(
    "reconciler: it arrives, then both hosts lose power: not started from its old definition") {
  RestartedController life;
  find_own_postcopy(life);
  life.there = {{kSource, shut_off}, {kTarget, shut_off}};
  life.turn({input::DomainEvent{{kTarget, kVm, ports::DomainEvent::resumed_migrated}}});
  life.run(2min);
  CHECK(life.starts == 0);
  CHECK(life.marks == std::vector{SavedStage::vanished});
}

TEST_CASE(
    "reconciler: an earlier controller reported a loss, and the remains are still there: told") {
  RestartedController life;
  life.there = {{kSource, shut_off}, {kTarget, running_postcopy_failed}};
  life.meet_all();
  life.read(SavedStage::lost);
  life.run(6min);
  CHECK(life.said(ReasonCode::other_end_missing) == 1);
  CHECK(life.destroyed + life.starts == 0);
}

TEST_CASE(
    "reconciler: shut down on its target, while its source still has a part: it ran last there") {
  RestartedController life;
  find_own_postcopy(life);
  life.there = {{kSource, paused_postcopy_failed}, {kTarget, shut_off}};
  life.endings[kTarget] = ports::ShutoffReason::shut_down;
  life.turn({input::DomainEvent{{kTarget, kVm, ports::DomainEvent::shut_down}}});
  life.run(1min);
  CHECK(life.copy(kTarget).last_end > life.copy(kSource).last_end);
}

TEST_CASE("reconciler: saved on its target, while its source still has a part: it ran last there") {
  RestartedController life;
  find_own_postcopy(life);
  life.there = {{kSource, paused_postcopy_failed}, {kTarget, shut_off}};
  life.endings[kTarget] = ports::ShutoffReason::saved;
  life.turn({input::DomainEvent{{kTarget, kVm, ports::DomainEvent::resumed_migrated}},
             input::DomainEvent{{kTarget, kVm, ports::DomainEvent::saved}}});
  life.run(1min);
  const Copy& target = life.copy(kTarget);
  CHECK(target.saved == SavedMemory::fresh);
  CHECK(target.last_end > life.copy(kSource).last_end);
}

TEST_CASE("reconciler: killed, then paused, saved and restored on its target: it has arrived") {
  RestartedController life;
  life.there = {{kTarget, paused_migrating}};
  life.jobs = false;
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(1min);
  CHECK(life.alerts.empty());
  CHECK(life.destroyed + life.starts == 0);
  REQUIRE(life.seen().vms.contains(kVm));
  CHECK(life.seen().vms.at(kVm).actor.host() == kTarget);
}

TEST_CASE("reconciler: somebody ends and undefines the remains on the target: not started again") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.read(SavedStage::moving);
  life.meet_all();
  life.turn({input::DomainEvent{{kTarget, kVm, ports::DomainEvent::resumed_postcopy}}});
  life.run(1s);
  life.there[kSource] = shut_off;  // it has crashed
  for (int turn = 0; turn < 100 && life.record()->phase() != Phase::restarting; ++turn)
    life.run(100ms);
  REQUIRE(life.record()->phase() == Phase::restarting);
  life.there.erase(kTarget);
  life.run(2min);
  CHECK(life.starts == 0);
  CHECK(life.marks.back() == SavedStage::vanished);
}

TEST_CASE("reconciler: paused and saved during its migration, restored after it: complete") {
  RestartedController life;
  life.there = {{kSource, paused_migrating}};
  life.jobs = false;
  life.read(SavedStage::vanished);
  life.meet_all();
  life.run(10s);
  REQUIRE(life.seen().vms.contains(kVm));
  CHECK(life.seen().vms.at(kVm).manual_action == ReasonCode::paused_by_owner);
}

}  // namespace restarted
