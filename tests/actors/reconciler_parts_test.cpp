// Incomplete copies of a VM that belong to no migration of nemuri.
#include <doctest/doctest.h>

#include "actors/pool/migration_facts.h"
#include "actors/pool/start_checks.h"
#include "tests/actors/restarted.h"

namespace restarted {

TEST_CASE("reconciler: half of somebody's migration, whose other end does not show: told once") {
  for (const DomainState state : {paused_postcopy_failed, running_postcopy, paused_migrating}) {
    RestartedController life;
    life.there = {{kTarget, state}};
    life.meet_all();
    life.read(std::vector<ports::SavedMigration>{});
    const Duration limit = pool().migration.resume_timeout;
    life.run(limit);
    CHECK(life.said(ReasonCode::other_end_missing) == 0);
    life.run(limit);
    CHECK(life.said(ReasonCode::other_end_missing) == 1);
    CHECK(life.record() == nullptr);
    CHECK(life.destroyed + life.starts == 0);
    CHECK(life.seen().hosts.at(kTarget).watched().contains(kVm));
    life.check_replays();
  }
}

TEST_CASE("reconciler: a target reports the address of another host: no resume goes there") {
  Settings settings = pool();
  settings.migration.on_lost = OnLost::leave;
  RestartedController life{settings};
  life.there = {{kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}};
  life.meet_all();
  life.read(SavedStage::moving);
  life.run(1s);
  ports::HostInfo info = *life.seen().hosts.at(kTarget).actor.info();
  info.address = kOther.text;
  life.turn({input::InfoRead{kTarget, info}});
  CHECK(call_of(life.seen(), *life.record()).target_uri == "qemu+tls://s1/system");
}

TEST_CASE("reconciler: a second copy that was seen while it started is not called incomplete") {
  RestartedController life;
  life.there = {{kSource, running}, {kOther, paused_migrating}};
  life.meet_all();
  life.read(std::vector<ports::SavedMigration>{});
  life.run(3s);
  REQUIRE(superseded_on(life.seen().inventory.at(kVm)) == kOther);
  life.there[kOther] = running;
  life.run(60s);
  CHECK_FALSE(superseded_on(life.seen().inventory.at(kVm)));
  CHECK(life.tail().contains("which can destroy its disk"));
  life.check_replays();
}

TEST_CASE("reconciler: half of a VM that runs elsewhere again: told once, and how to remove it") {
  HostId whole = kTarget, part = kSource;
  DomainState state = paused_postcopy_failed;
  SUBCASE("of the source") {}
  SUBCASE("of the target, which answers after the host that has all of it") {
    std::swap(whole, part);
    state = running_postcopy_failed;
  }
  RestartedController life;
  life.there = {{part, state}, {whole, running}};
  life.meet(whole);
  life.meet_all();
  life.read(std::vector<ports::SavedMigration>{});
  life.run(pool().migration.resume_timeout * 3);
  CHECK(life.record() == nullptr);
  CHECK(life.said(ReasonCode::incomplete_copy_left) == 1);
  CHECK(superseded_on(life.seen().inventory.at(kVm)) == part);
  CHECK(life.seen().obstacle(life.seen().hosts.at(part), kVm).has_value());
  CHECK_FALSE(life.seen().obstacle(life.seen().hosts.at(kOther), kVm));
  CHECK(why_it_may_run(life.seen(), kVm, part).contains("type `nemuri recover "));
  CHECK(life.said(ReasonCode::other_end_missing) == 0);
  CHECK(life.destroyed + life.starts == 0);
  life.check_replays();
}

// libvirt would put old memory into a VM if the halves of two migrations were joined.
TEST_CASE(
    "reconciler: halves of an old migration, while the VM runs on a third host: never joined") {
  for (const bool kept : {false, true})
    for (const auto& sequence :
         {std::array{kSource, kTarget, kOther}, {kOther, kSource, kTarget}}) {
      RestartedController life;
      life.there = {
          {kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}, {kOther, running}};
      life.read(kept ? std::vector{move_of(SavedStage::moving)}
                     : std::vector<ports::SavedMigration>{});
      life.meet_all(sequence);
      CHECK(life.record() == nullptr);
      life.run(5s);
      CHECK(life.record() == nullptr);
      CHECK(life.seen().vms.at(kVm).actor.host() == kOther);
      life.there.erase(kOther);  // its owner ends it: the halves stay what they are
      life.turn({input::DomainEvent{{kOther, kVm, ports::DomainEvent::destroyed}}});
      life.run(5s);
      CHECK(life.record() == nullptr);
      CHECK(life.destroyed + life.starts == 0);
      life.check_replays();
    }
}

// A host that was taken over could otherwise have both halves of any migration destroyed.
TEST_CASE("reconciler: a VM migrates, and a third host claims it: no half is called left over") {
  for (const bool kept : {false, true})
    for (const auto& sequence : {std::array{kSource, kTarget, kOther},
                                 {kOther, kSource, kTarget},
                                 {kSource, kOther, kTarget},
                                 {kTarget, kOther, kSource}}) {
      RestartedController life;
      life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}, {kOther, running}};
      life.read(kept ? std::vector{move_of(SavedStage::moving)}
                     : std::vector<ports::SavedMigration>{});
      life.meet_all(sequence);
      life.run(5min);
      CHECK(life.said(ReasonCode::incomplete_copy_left) == 0);
      CHECK(life.drops + life.destroyed + life.starts == 0);
      life.check_replays();
    }
}

TEST_CASE("reconciler: a migration broke, and a third host claims the VM: no command destroys it") {
  RestartedController life;
  life.there = {
      {kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}, {kOther, running}};
  life.read(std::vector<ports::SavedMigration>{});
  life.meet_all();
  life.run(1min);
  CHECK(life.said(ReasonCode::parts_and_copy) == 2);
  CHECK(life.said(ReasonCode::incomplete_copy_left) == 0);
  CHECK(!why_it_may_run(life.seen(), kVm, kSource).contains("destroy"));
}

TEST_CASE(
    "reconciler: two hosts claim to be the target of somebody's migration: it is not touched") {
  RestartedController life;
  life.there = {
      {kSource, paused_postcopy}, {kTarget, running_postcopy}, {kOther, running_postcopy_failed}};
  life.read(std::vector<ports::SavedMigration>{});
  life.meet_all();
  life.run(10min);
  CHECK(life.paused == 0);
  CHECK(life.said(ReasonCode::parts_and_copy) > 0);
  CHECK(life.said(ReasonCode::other_end_missing) == 0);
}

TEST_CASE("reconciler: a VM that somebody migrates at a start needs memory on both hosts") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.meet_all();
  for (const HostId& host : {kSource, kTarget})
    CHECK(life.seen().memory_of(life.seen().hosts.at(host)) == Kib{1 << 20});
}

TEST_CASE("reconciler: somebody's migration broke in the switch: an alert until it ends") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy_failed}, {kTarget, paused_migrating}};
  life.recall_old_definition();
  life.meet_all();
  life.run(1min);
  CHECK(life.alerts[AlertKind::stranded] == 1);
  life.there = {};
  life.run(1min);
  CHECK(life.status()["alerts"].dump().find("stranded") == std::string::npos);
  life.check_replays();
}

TEST_CASE("reconciler: somebody's migration broke, and he started the VM elsewhere: all is said") {
  RestartedController life;
  life.there = {{kSource, running}};
  life.meet_all();
  life.read(std::vector<ports::SavedMigration>{});
  life.run(1s);
  life.there = {{kSource, paused_postcopy_failed}};
  life.turn({input::DomainEvent{{kSource, kVm, ports::DomainEvent::postcopy_failed_source}}});
  life.run(5s);
  CHECK(life.seen().vms.at(kVm).manual_action == ReasonCode::broken_by_owner);
  life.there[kOther] = running;
  life.turn({input::DomainEvent{{kOther, kVm, ports::DomainEvent::started}}});
  life.run(1min);
  CHECK(life.said(ReasonCode::incomplete_copy_left) == 1);
  CHECK(life.seen().vms.at(kVm).actor.host() == kOther);
  CHECK_FALSE(life.seen().vms.at(kVm).manual_action);
  life.check_replays();
}

TEST_CASE(
    "reconciler: our migration broke, and the VM was started elsewhere: no advice to resume") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(1s);
  life.there = {{kSource, paused_postcopy_failed}, {kOther, running}};
  life.turn({input::DomainEvent{{kOther, kVm, ports::DomainEvent::started}}});
  life.slow = kOther;
  life.run(10s);
  REQUIRE(life.record() == nullptr);
  CHECK(life.said(ReasonCode::broken_by_owner) == 0);
  CHECK_FALSE(life.seen().vms.at(kVm).manual_action);
}

TEST_CASE(
    "reconciler: somebody's migration, both ends there: nobody is told, however long it takes") {
  RestartedController life;
  life.there = {{kSource, running}};
  life.meet_all();
  life.run(1s);
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.turn({input::DomainEvent{{kSource, kVm, ports::DomainEvent::suspended_postcopy}},
             input::DomainEvent{{kTarget, kVm, ports::DomainEvent::resumed_postcopy}}});
  life.run(20min);
  CHECK(life.said(ReasonCode::other_end_missing) == 0);
}

// One of the two hosts may lie, while the VM migrates from or to a machine outside of the pool.
TEST_CASE("reconciler: somebody else's migration seems broken at a start: reported, not touched") {
  for (const auto& [source, target] : {std::pair{paused_postcopy, running_postcopy_failed},
                                       {paused_postcopy_failed, running_postcopy},
                                       {paused_postcopy_failed, running_postcopy_failed}}) {
    RestartedController life;
    life.there = {{kSource, source}, {kTarget, target}};
    life.read(std::vector<ports::SavedMigration>{});
    life.meet_all();
    life.run(10min);
    CHECK(life.said(ReasonCode::broken_by_owner) == 1);
    CHECK(life.status()["migrations"].dump().contains("nemuri did not start broke"));
    CHECK(life.paused == 0);
    const auto broken =
        std::exchange(life.there, {{kSource, paused_postcopy}, {kTarget, running_postcopy}});
    life.run(10s);
    CHECK(life.status()["migrations"].dump().find("nemuri did not start broke") ==
          std::string::npos);
    life.there = broken;
    life.run(10s);
    CHECK(life.said(ReasonCode::broken_by_owner) == 2);
    life.there.erase(source == paused_postcopy ? kTarget : kSource);
    life.run(10min);
    CHECK(life.said(ReasonCode::other_end_missing) == 1);
    CHECK(life.destroyed + life.starts == 0);
    life.check_replays();
  }
}

TEST_CASE("reconciler: a saved migration between other hosts does not make this one ours") {
  RestartedController life;
  life.there = {{kOther, paused_postcopy_failed}, {kTarget, running_postcopy}};
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(10min);
  CHECK(life.paused + life.destroyed + life.starts == 0);
}

TEST_CASE(
    "reconciler: one end stops, and a third host may complete the other: nothing is destroyed") {
  for (const auto& [end, domain_event, third] :
       {std::tuple{kSource, ports::DomainEvent::saved, paused_postcopy},
        {kSource, ports::DomainEvent::saved, paused_migrating},
        {kTarget, ports::DomainEvent::destroyed, running_postcopy}}) {
    RestartedController life;
    life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
    life.read(SavedStage::moving);
    life.meet_all();
    life.run(1s);
    REQUIRE(life.record() != nullptr);
    life.there = {
        {kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}, {kOther, third}};
    life.there[end] = shut_off;
    life.jobs = end == kSource;  // else nemuri would stop following this migration
    life.turn({});               // the answers that still show this end's part
    life.turn({input::DomainEvent{{kOther, kVm, ports::DomainEvent::arriving}},
               input::DomainEvent{{end, kVm, domain_event}}});
    life.run(pool().migration.resume_timeout + 10s);
    CHECK(life.tail().contains("nemuri recover"));
    CHECK(life.destroyed + life.starts == 0);
  }
}

TEST_CASE("reconciler: the owner ends our source: the rest goes once no third host has a part") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}, {kOther, paused_postcopy}};
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(1s);
  life.there[kSource] = shut_off;
  life.there[kTarget] = running_postcopy_failed;
  life.turn({});
  life.turn({input::DomainEvent{{kSource, kVm, ports::DomainEvent::destroyed}}});
  SUBCASE("soon") {
    life.run(20s);
    REQUIRE(life.destroyed == 0);
    life.there.erase(kOther);
  }
  SUBCASE("the third host does not answer for a long time") {  // --chaos 12 --seed 40413032
    life.slow = kOther;
    life.turn({});
    life.turn({input::Disconnected{kOther, "its libvirtd has ended"}});
    life.run(10min);
    REQUIRE(life.destroyed == 0);
    CHECK(life.said(ReasonCode::may_run_elsewhere) > 0);
    CHECK(life.said(ReasonCode::may_run_elsewhere) < 5);
    life.there.erase(kOther);
    life.slow = {};
    life.meet(kOther);
    life.run(20s);
  }
  life.run(10s);
  CHECK(life.destroyed == 1);
  CHECK(life.said(ReasonCode::ended_moving) == 1);
  life.check_replays();
}

TEST_CASE("reconciler: shut down on its target: saved at once for the next controller") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(1s);
  REQUIRE(life.copy(kTarget).last_end < 0);
  life.turn({});
  life.turn({input::DomainEvent{{kTarget, kVm, ports::DomainEvent::shut_down}}});
  CHECK(life.copy(kTarget).last_end == kEndedUnseen);
}

TEST_CASE("reconciler: a VM is shut down in somebody's migration: the rest is reported") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.read(std::vector<ports::SavedMigration>{});
  life.meet_all();
  life.run(1s);
  life.there[kSource] = paused_postcopy_failed;
  life.there[kTarget] = shut_off;
  life.turn({});
  life.turn({input::DomainEvent{{kTarget, kVm, ports::DomainEvent::shut_down}}});
  life.run(pool().migration.resume_timeout + 10s);
  CHECK(life.said(ReasonCode::other_end_missing) == 1);
  CHECK(life.destroyed == 0);
}

// Our migration failed while no controller ran. Then the owner began one to a third host.
TEST_CASE("reconciler: a saved migration, but a third host receives the VM: it is not switched") {
  for (const DomainState third : {absent, paused_migrating}) {
    RestartedController life;
    life.there = {{kSource, running}, {kTarget, paused_migrating}, {kOther, third}};
    life.busy = kSource;
    life.busy_with = ports::Job::migration;
    life.read(SavedStage::moving);
    life.meet_all();
    life.run(20s);
    CHECK((life.switched > 0) == (third == absent));
  }
}

TEST_CASE("reconciler: our target reports a break, but a third host receives the VM: not stopped") {
  for (const DomainState third : {absent, running_postcopy}) {
    RestartedController life;
    life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy_failed}, {kOther, third}};
    life.read(SavedStage::moving);
    life.meet_all();
    life.run(pool().migration.status_timeout + 30s);
    CHECK((life.paused > 0) == (third == absent));
  }
}

TEST_CASE(
    "reconciler: a postcopy broke, and a third host has run the VM since: it is not resumed") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}};
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(1s);
  REQUIRE(life.record() != nullptr);
  SUBCASE("it still runs there, but nemuri missed its start") {
    life.there[kOther] = running;
    life.turn({input::DomainEvent{{kOther, kVm, ports::DomainEvent::changed}}});
  }
  SUBCASE("it has been destroyed there") {
    life.turn({input::DomainEvent{{kOther, kVm, ports::DomainEvent::started}}});
  }
  life.run(10min);
  CHECK(life.tail().contains("not resume the migration; NEEDS OPERATOR: nemuri recover"));
  CHECK(life.record()->phase() == Phase::stranded);
  CHECK(life.resumes + life.paused + life.destroyed + life.drops == 0);

  for (const HostId& end : {kTarget, kSource}) {  // as the operator is told to
    life.there[end] = shut_off;
    life.endings[end] = ports::ShutoffReason::destroyed;
    life.turn({input::DomainEvent{{end, kVm, ports::DomainEvent::destroyed}}});
  }
  life.run(1min);
  CHECK(life.record() == nullptr);
  CHECK(life.seen().vms.contains(kVm) == life.there.contains(kOther));
  CHECK(life.starts == 0);
  life.check_replays();
}

TEST_CASE("reconciler: the next controller knows that a third host has run a migrating VM") {
  RestartedController first;
  first.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  first.read(SavedStage::moving);
  first.meet_all();
  first.run(1s);
  first.turn({input::DomainEvent{{kOther, kVm, ports::DomainEvent::started}}});
  SUBCASE("the first one ends at once") {}
  SUBCASE("Redis was away at first") {
    first.marked.clear();
    first.there = {{kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}};
    first.turn({input::DomainEvent{{kSource, kVm, ports::DomainEvent::postcopy_failed_source}}});
    first.run(3min);
  }

  RestartedController next;
  next.there = {{kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}};
  next.read(first.marked);
  next.meet_all();
  next.run(10min);
  CHECK(next.resumes + next.paused + next.destroyed + next.drops == 0);
  CHECK(next.tail().contains("s2 has run this VM during the migration"));
  next.check_replays();
}

TEST_CASE("reconciler: a third host runs a migrating VM when the controller starts: not resumed") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}, {kOther, running}};
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(5s);
  life.there.erase(kOther);
  life.turn({input::DomainEvent{{kOther, kVm, ports::DomainEvent::destroyed}}});
  life.run(5s);
  life.there = {{kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}};
  life.run(10min);
  CHECK(life.resumes == 0);
  CHECK(life.tail().contains("s2 has run this VM during the migration"));
}

TEST_CASE("reconciler: a postcopy broke, and a third host has a part, too: it is not resumed") {
  for (const DomainState third : {absent, running_postcopy_failed}) {
    RestartedController life;
    life.there = {
        {kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}, {kOther, third}};
    life.read(SavedStage::moving);
    life.meet_all();
    life.run(pool().migration.resume_timeout + 30s);
    CHECK((life.resumes > 0) == (third == absent));
    CHECK(life.alerts[AlertKind::stranded] == 1);
    CHECK(life.destroyed == 0);
    life.check_replays();
  }
}

TEST_CASE("reconciler: somebody's migration of an excluded VM breaks: an alert is raised") {
  Settings settings = pool();
  settings.excluded = {"a"};
  RestartedController life{settings};
  life.there = {{kSource, running}};
  life.read(std::vector<ports::SavedMigration>{});
  life.meet_all();
  life.run(1s);
  REQUIRE(life.said(ReasonCode::excluded) == 1);
  life.there[kSource] = paused_postcopy_failed;
  life.turn({input::DomainEvent{{kSource, kVm, ports::DomainEvent::postcopy_failed_source}}});
  life.run(1s);
  CHECK(life.alerts[AlertKind::stranded] == 1);
  life.there = {{kTarget, running_migrated}};
  life.turn({});
  life.turn({input::DomainEvent{{kTarget, kVm, ports::DomainEvent::resumed_migrated}}});
  life.run(5s);
  CHECK(life.status()["alerts"].dump().find("stranded") == std::string::npos);
}

TEST_CASE(
    "reconciler: a false copy comes and goes: the status does not call the real parts alone") {
  RestartedController life;
  life.there = {
      {kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}, {kOther, running}};
  life.read(std::vector<ports::SavedMigration>{});
  life.meet_all();
  life.run(5s);
  life.there.erase(kOther);
  life.turn({});
  life.turn({input::DomainEvent{{kOther, kVm, ports::DomainEvent::destroyed}}});
  life.run(5s);
  const Json parts = life.status()["shut_off"];
  REQUIRE(parts.size() == 2);
  for (const Json& part : parts)
    CHECK(part.value("why_not", "").contains("another host may have the rest"));
}

// The owner destroys the VM on the third host, which keeps no trace of it.
TEST_CASE(
    "reconciler: a third host received the VM, and then all parts fail: it is not restarted") {
  for (const DomainState third : {absent, running_postcopy}) {
    RestartedController life;
    life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}, {kOther, third}};
    life.read(SavedStage::moving);
    life.meet_all();
    life.run(2s);
    life.there = {{kSource, paused_postcopy_failed}, {kTarget, shut_off}};
    life.endings[kTarget] = ports::ShutoffReason::crashed;
    life.run(60s);
    CHECK((life.starts > 0) == (third == absent));
  }
}

TEST_CASE("reconciler: our source lies that it has all of the VM, and ends: nothing is destroyed") {
  RestartedController life;
  life.there = {
      {kSource, running}, {kTarget, running_postcopy_failed}, {kOther, paused_postcopy_failed}};
  life.busy = kSource;  // so the saved migration is not dropped
  life.read(SavedStage::moving);
  life.meet_all({kOther, kTarget, kSource});
  life.run(1s);
  REQUIRE(superseded_on(life.seen().inventory.at(kVm)));
  life.there[kSource] = shut_off;
  life.endings[kSource] = ports::ShutoffReason::saved;
  life.turn({});
  life.turn({input::DomainEvent{{kSource, kVm, ports::DomainEvent::saved}}});
  life.run(pool().migration.resume_timeout + 10s);
  CHECK(life.tail().contains("nemuri recover"));
  CHECK(life.destroyed == 0);
}

TEST_CASE("reconciler: while `nemuri recover` works on a VM, nemuri does not repair it") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy}, {kTarget, running_postcopy}};
  life.read(SavedStage::moving);
  life.meet_all();
  life.run(1s);
  bool held = false;
  SUBCASE("without it") {}
  SUBCASE("with it") {
    life.turn(
        {input::RepairAsked{{.vms = {{.id = kVm, .steps = {{RepairAction::destroy, kTarget}}}}}}});
    held = true;
  }
  life.there = {{kSource, paused_postcopy_failed}, {kTarget, running_postcopy_failed}};
  life.run(2min);
  CHECK((life.resumes == 0) == held);
  life.check_replays();
}

TEST_CASE("reconciler: a migration ends once its silent source is declared dead") {
  RestartedController life;
  life.there = {{kTarget, running_postcopy_failed}};
  life.read(SavedStage::moving);
  life.meet(kTarget);
  life.meet(kOther);
  life.run(2min);
  REQUIRE(life.record() != nullptr);
  life.turn({input::RepairAsked{{.question = {kSource}, .declares_dead = true}}});
  life.turn({input::RepairCallDone{}});
  life.run(1min);
  CHECK(life.record() == nullptr);
  CHECK(life.destroyed + life.starts == 0);
  life.there = {};
  life.run(5s);
  CHECK_FALSE(may_run_on(life.seen(), kVm));
  life.check_replays();
}

}  // namespace restarted
