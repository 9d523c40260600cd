// Old definitions of a VM, after a controller was killed or a migration broke.
#include <doctest/doctest.h>

#include <nlohmann/json.hpp>

#include "actors/pool/start_checks.h"
#include "tests/actors/restarted.h"

namespace restarted {

TEST_CASE(
    "reconciler: a kept move between hosts that conf.yaml does not name: told, and not started") {
  Settings settings = pool();
  settings.hosts.erase(settings.hosts.begin() + 1);
  RestartedController life{settings};
  life.there = {{kSource, paused_postcopy_failed}};
  life.read(SavedStage::moving);
  life.meet(kSource);
  life.meet(kOther);
  life.run(20s);
  CHECK(life.said(ReasonCode::hosts_not_configured) == 1);
  CHECK(life.record() == nullptr);
  life.there[kSource] = shut_off;
  life.turn({input::DomainEvent{{kSource, kVm, ports::DomainEvent::destroyed}}});
  life.run(1s);
  CHECK(life.status()["shut_off"][0].value("why_not", "").starts_with("it may run on s1"));
  life.check_replays();
}

TEST_CASE("reconciler: the source of a kept move has left conf.yaml: status shows the other part") {
  Settings settings = pool();
  std::erase_if(settings.hosts, [](const auto& host) { return host.name == kSource; });
  RestartedController life{settings};
  life.there = {{kTarget, running_postcopy}};
  life.read(SavedStage::moving);
  life.meet(kTarget);
  life.meet(kOther);
  life.run(20s);
  const auto listed = life.status()["shut_off"];
  REQUIRE(listed.size() == 1);
  CHECK(listed[0].value("state", "") == "incomplete");
  CHECK(listed[0].value("host", "") == kTarget.text);
  life.there[kTarget] = shut_off;
  life.run(2s);
  CHECK(life.status()["shut_off"][0].value("why_not", "").starts_with("it may run on wh1, which"));
}

TEST_CASE("reconciler: a source has 100 saved definitions: one goes for each new one") {
  std::vector<ports::SavedMigration> moves{move_of(SavedStage::moving)};
  for (std::int64_t run = 1; run <= 101; ++run) {
    ports::SavedMigration& old = moves.emplace_back(move_of(SavedStage::vanished));
    old.vm = vm_id("v" + std::to_string(run));
    old.source_domain_id = run;
    if (run == 1) old.source = kOther;
    if (run == 2) old.target = kOther;
  }
  RestartedController life;
  life.read(moves);
  life.meet_all();
  life.run(20s);
  const auto& kept = life.seen().inventory.unfollowed();
  CHECK(is_over(life.seen().inventory.at(kVm).operation->saved.stage));
  CHECK(kept.size() == 101);
  CHECK_FALSE(kept.contains(vm_id("v3")));
  CHECK(life.drops == 1);
}

TEST_CASE("reconciler: an old definition on a third host does not hide that the VM is lost") {
  RestartedController life;
  life.there = {{kSource, paused_postcopy_failed}};
  life.recall_old_definition();
  life.meet_all();
  ports::SavedMigration move = move_of(SavedStage::moving);
  move.target_boot = "an earlier boot";
  life.read(std::vector{move});
  life.run(80s);
  CHECK(life.alerts[AlertKind::lost] == 1);
  CHECK(life.starts == 0);  // libvirt does not say when it was destroyed there
}

TEST_CASE("reconciler: only an old definition is left: not offered, as the VM may run elsewhere") {
  for (const bool lost : {true, false}) {
    RestartedController life;
    life.recall_old_definition();
    life.meet_all();
    life.read(lost ? std::vector{move_of(SavedStage::lost)} : std::vector<ports::SavedMigration>{});
    life.run(1s);
    const Json off = life.status()["shut_off"][0];
    CHECK_FALSE(off.contains("start"));
    CHECK(off.value("why_not", "").contains(lost ? "may name old disks" : "may still run"));
  }
}

TEST_CASE("reconciler: three hosts define a VM: the advice names all of them") {
  RestartedController life;
  life.there = {{kSource, shut_off}, {kTarget, shut_off}, {kOther, shut_off}};
  life.meet_all();
  life.read(std::vector<ports::SavedMigration>{});
  life.run(1s);
  const Json off = life.status()["shut_off"][0];
  CHECK(off["host"] == "s1");
  CHECK(off.value("why_not", "").starts_with("it is also defined on s2 and wh1,"));
}

TEST_CASE("reconciler: killed, then saved on its target: not lost, and it ran last there") {
  RestartedController life;
  life.there = {{kTarget, shut_off}};
  life.endings[kTarget] = ports::ShutoffReason::saved;
  life.recall_old_definition();
  life.meet_all();
  life.read(SavedStage::moving);
  life.run(80s);
  CHECK(life.alerts.empty());
  const Copy& target = life.copy(kTarget);
  CHECK(target.saved == SavedMemory::fresh);
  CHECK(target.last_end > life.copy(kOther).last_end);
  life.check_replays();
}

}  // namespace restarted
