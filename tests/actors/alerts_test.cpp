#include "actors/pool/alerts.h"

#include <doctest/doctest.h>

#include <chrono>

#include "tests/actors/snapshot.h"

using namespace actors;
using namespace std::chrono_literals;
using enum AlertKind;
using enum AlertStep;
using reactor::Instant;

namespace {

Change vm(const std::string& from, const std::string& to,
          ReasonCode code = ReasonCode::status_checked) {
  return {ActorKind::vm, "uuid1", "web1", from, to, {.code = code}, {}, "h2"};
}
Change host(const std::string& from, const std::string& to,
            ReasonCode code = ReasonCode::wake_timed_out) {
  return {ActorKind::host, "h1", "h1", from, to, {.code = code}, {}, {}};
}
Change pool(const std::string& from, const std::string& to,
            ReasonCode code = ReasonCode::pool_not_leading) {
  return {ActorKind::pool, "lab", "lab", from, to, {.code = code}, {}, {}};
}
Change migration(ReasonCode code) {
  return {ActorKind::migration, "m1",           "web1",  "stranded",
          "stranded",           {.code = code}, "uuid1", "h1"};
}

/// "faulty raised 1" for each that is told.
class People {
 public:
  std::vector<std::string> hear(const std::vector<Change>& changes = {}) {
    std::vector<std::string> out;
    for (const Alert& alert : alerts.on(now, settings, changes)) {
      last = alert;
      out.push_back(std::string{name_of(alert.kind)} + " " + std::string{name_of(alert.step)} +
                    " " + std::to_string(alert.times));
    }
    return out;
  }
  std::vector<std::string> after(Duration time, const std::vector<Change>& changes = {}) {
    now += time;
    return hear(changes);
  }

  Alerts alerts;
  AlertSettings settings;
  Instant now{1h};
  Alert last;
};
using Told = std::vector<std::string>;

}  // namespace

TEST_CASE("alerts: a host becomes faulty: raised, repeated at the interval, cleared when awake") {
  People people;
  CHECK(people.hear({host("waking", "faulty")}) == Told{"faulty raised 1"});
  CHECK(people.after(15min - 1ms).empty());
  CHECK(people.after(1ms) == Told{"faulty repeated 2"});
  CHECK(people.after(1min, {host("faulty", "asleep"), host("asleep", "waking")}).empty());
  CHECK(people.after(14min, {host("waking", "faulty")}) == Told{"faulty repeated 3"});
  CHECK(people.after(1s, {host("faulty", "awake", ReasonCode::host_answered)}) ==
        Told{"faulty cleared 3"});
  CHECK(people.last.reason.code == ReasonCode::host_answered);
  CHECK(people.last.since == Instant{1h});
  CHECK(people.after(1h).empty());
}

TEST_CASE("alerts: a host's storage and its cloud do not clear each other's alert") {
  People people;
  const auto says = [&](ReasonCode code) { return people.hear({host("awake", "awake", code)}); };
  CHECK(says(ReasonCode::host_not_ready) == Told{"not_ready raised 1"});
  CHECK(says(ReasonCode::host_unschedulable) == Told{"unschedulable raised 1"});
  CHECK(says(ReasonCode::host_schedulable) == Told{"unschedulable cleared 1"});
  CHECK(people.alerts.open().size() == 1);
}

TEST_CASE("alerts: a standby that stays away for longer than a reboot") {
  People people;
  const Change lacks = pool("leading", "leading", ReasonCode::standby_lacks),
               ready = pool("leading", "leading", ReasonCode::standby_ready);
  CHECK(people.hear({lacks}).empty());
  CHECK(people.after(5min, {ready}).empty());
  CHECK(people.after(1h, {lacks}).empty());
  CHECK(people.after(10min) == Told{"degraded raised 1"});
  CHECK(people.after(1min, {ready}) == Told{"degraded cleared 1"});
}

TEST_CASE("alerts: a host that conf.yaml names no more: cleared") {
  People people;
  people.hear({host("waking", "faulty")});
  people.alerts.dropped({"other"});
  CHECK(people.hear().empty());
  people.alerts.dropped({"h1"});
  CHECK(people.hear() == Told{"faulty cleared 1"});
}

TEST_CASE("alerts: a postcopy breaks: told until it is over, at once when people have to act") {
  People people;
  CHECK(people.hear({vm("moving", "stranded")}) == Told{"stranded raised 1"});
  CHECK(people.last.host == "h2");
  CHECK(people.after(1min, {migration(ReasonCode::status_checked)}).empty());
  for (const auto code :
       {ReasonCode::half_open, ReasonCode::resume_stuck, ReasonCode::needs_operator}) {
    CHECK(people.after(1min, {migration(code)}).size() == 1);
    CHECK(people.last.reason.code == code);
  }
  CHECK(people.after(15min) == Told{"stranded repeated 5"});
  CHECK(people.after(1s, {vm("stranded", "holding")}) == Told{"stranded cleared 5"});
}

TEST_CASE(
    "alerts: a stranded VM that is lost: the one ends, the other begins; till it runs again") {
  People people;
  people.hear({vm("moving", "stranded")});
  CHECK(people.after(1min, {vm("stranded", "gone", ReasonCode::lost)}) ==
        Told{"stranded cleared 1", "lost raised 1"});
  CHECK(people.after(15min) == Told{"lost repeated 2"});
  CHECK(people.after(1min, {vm("unknown", "unknown", ReasonCode::first_seen)}) ==
        Told{"lost cleared 2"});
}

TEST_CASE("alerts: a VM that stays lost: told for a day") {
  People people;
  people.hear({vm("moving", "gone", ReasonCode::lost)});
  Told told;
  for (int i = 0; i < 200; ++i)
    for (const std::string& line : people.after(15min))
      told.push_back(line);
  CHECK(told.size() == 96);
  CHECK(told.back() == "lost cleared 96");
  CHECK(people.last.reason.code == ReasonCode::alert_expired);
}

TEST_CASE("alerts: a VM is lost, with lost_for 0s: told once") {
  People people;
  people.settings.lost_for = 0s;
  CHECK(people.hear({vm("moving", "gone", ReasonCode::lost)}) == Told{"lost raised 1"});
  CHECK(people.after(15min) == Told{"lost cleared 1"});
}

TEST_CASE("alerts: each replaced key is told once, because a reinstall replaces it, too") {
  People people;
  const auto replaced = [](const char* host) {
    Change change = pool("running", "running", ReasonCode::key_replaced);
    change.reason.about = host;
    return change;
  };
  CHECK(people.hear({pool("running", "running", ReasonCode::host_joined)}).empty());
  CHECK(people.hear({replaced("h1"), replaced("h2")}) == Told(2, "key_replaced raised 1"));
  people.alerts.dropped({"h1"});
  CHECK(people.after(1min) == Told{"key_replaced cleared 1"});
  CHECK(people.after(14min) == Told{"key_replaced cleared 1"});
  CHECK(people.last.name == "h2");
}

TEST_CASE("alerts: a VM that is stopped: nobody is told") {
  People people;
  CHECK(people.hear({vm("running", "gone", ReasonCode::stopped)}).empty());
}

TEST_CASE("alerts: the pool is not leading or held: told if it lasts, once for both") {
  People people;
  CHECK(people.hear({pool("not_leading", "not_leading")}).empty());
  CHECK(people.after(9s, {pool("not_leading", "leading", ReasonCode::leading_pool)}).empty());
  CHECK(people.after(1h).empty());  // nobody was told, so its end is nobody's news
  CHECK(people.hear({pool("leading", "held", ReasonCode::hosts_unreachable)}).empty());
  CHECK(people.after(10s) == Told{"held raised 1"});
  CHECK(people.after(1s, {pool("held", "not_leading")}).empty());
  CHECK(people.after(15min) == Told{"held repeated 2"});
  CHECK(people.last.reason.code == ReasonCode::pool_not_leading);
  CHECK(people.after(1s, {pool("not_leading", "leading", ReasonCode::leading_pool)}) ==
        Told{"held cleared 2"});
  CHECK(people.hear({pool("running", "running", ReasonCode::settings_read)}).empty());
}

TEST_CASE("alerts: held, not leading, held again: why it is held, not that it leads") {
  People people;
  people.hear({pool("leading", "held", ReasonCode::hosts_unreachable)});
  people.after(10s, {pool("held", "not_leading")});
  people.after(1s, {pool("not_leading", "held", ReasonCode::leading_pool),
                    pool("held", "held", ReasonCode::hosts_unreachable)});
  CHECK(people.after(15min) == Told{"held repeated 2"});
  CHECK(people.last.reason.code == ReasonCode::hosts_unreachable);
}

TEST_CASE("alerts: a reload of conf.yaml while the pool is held: the alert stays") {
  People people;
  people.hear({pool("leading", "held", ReasonCode::hosts_unreachable)});
  CHECK(people.after(10s) == Told{"held raised 1"});
  CHECK(people.hear({pool("running", "running", ReasonCode::settings_read)}).empty());
  CHECK(people.after(15min) == Told{"held repeated 2"});
}

TEST_CASE("alerts: that telling failed while the pool is held: not why it is held") {
  People people;
  people.hear({pool("leading", "held", ReasonCode::hosts_unreachable)});
  CHECK(people.after(10s) == Told{"held raised 1"});
  people.hear({pool("held", "held", ReasonCode::alert_failed)});
  CHECK(people.after(15min) == Told{"held repeated 2"});
  CHECK(people.last.reason.code == ReasonCode::hosts_unreachable);
}

TEST_CASE("alerts: a VM goes to and fro: told till it has calmed down, or is gone") {
  for (const Change& end : {vm("active", "active", ReasonCode::ping_pong_over),
                            vm("running", "gone", ReasonCode::stopped)}) {
    People people;
    CHECK(people.hear({vm("running", "running", ReasonCode::ping_pong)}) ==
          Told{"ping_pong raised 1"});
    CHECK(people.after(1min, {vm("running", "waiting")}).empty());
    CHECK(people.after(1min, {end}) == Told{"ping_pong cleared 1"});
    CHECK(people.alerts.open().empty());
  }
}

TEST_CASE("alerts: cut and restored: told as before") {
  People people;
  people.hear({host("waking", "faulty"), vm("moving", "stranded"), pool("leading", "not_leading")});
  People again;
  again.alerts = restored(people.alerts);
  for (int i = 0; i < 5; ++i)
    CHECK(people.after(6min) == again.after(6min));
  CHECK(people.alerts.open().size() == 3);
}

TEST_CASE("alerts: as JSON on one line") {
  const Alert alert{.kind = stranded,
                    .step = repeated,
                    .times = 2,
                    .actor = ActorKind::vm,
                    .id = "uuid1",
                    .name = "web \"1\"",
                    .host = "h2",
                    .reason = {.code = ReasonCode::status_checked, .about = "h2"}};
  CHECK(alert_line(alert, "lab", 1'000ms, 61'000ms) ==
        R"({"alert":"stranded","step":"repeated","times":2,"pool":"lab","since_ms":1000,)"
        R"("wall_ms":61000,"actor":"vm","id":"uuid1","name":"web \"1\"","host":"h2",)"
        R"("text":"a check of h2 shows",)"
        R"("reason":{"code":"status_checked","values":[],"about":"h2","detail":""}})");
}

TEST_CASE("alerts: a VM runs twice: told until one copy is gone, even if the other is paused") {
  for (const Change& end : {vm("unmanaged", "unknown", ReasonCode::movable_again),
                            vm("unmanaged", "unmanaged", ReasonCode::paused_by_owner)}) {
    People people;
    CHECK(people.hear({vm("running", "unmanaged", ReasonCode::runs_on_both)}) ==
          Told{"twice raised 1"});
    CHECK(people.after(1s, {vm("unmanaged", "unmanaged", ReasonCode::not_started)}).empty());
    CHECK(people.after(1s, {end}) == Told{"twice cleared 1"});
  }
}

TEST_CASE("alerts: snapshots that only Redis has: until they are restored") {
  People people;
  CHECK(people.hear({vm("running", "running", ReasonCode::snapshots_not_restored)}) ==
        Told{"snapshots raised 1"});
  CHECK(people.hear({vm("running", "running", ReasonCode::snapshots_restored)}) ==
        Told{"snapshots cleared 1"});
}
