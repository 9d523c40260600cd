#include "actors/pool/alerts.h"

#include <algorithm>
#include <array>
#include <utility>

#include "actors/host/power_machine.h"
#include "actors/ports/json_text.h"
#include "actors/vm/vm_actor.h"

namespace actors {

using enum ReasonCode;
using reactor::Instant;

namespace {

constexpr Duration kStorageIsLate{120'000};  // after a power cut, the first starts may fail
constexpr Duration kPeerIsLate{600'000};     // longer than a reboot of its machine

// A VM is `unmanaged` while it runs on two hosts, or somebody's migration of it is broken. Returns
// true if the VM leaves this state, or stays in it for a new reason that ends such an alert.
bool old_cause_is_gone(const Change& change) {
  constexpr std::array kOthers{excluded,        foreign_job_running, paused_by_owner,
                               broken_by_owner, unmovable,           no_host_can_take};
  const auto unmanaged = name_of(VmState::unmanaged);
  return change.from == unmanaged &&
         (change.to != unmanaged || std::ranges::count(kOthers, change.reason.code) > 0);
}

}  // namespace

std::vector<Alert> Alerts::on(Instant now, const AlertSettings& settings,
                              const std::vector<Change>& changes) {
  for (const Change& change : changes)
    take(now, settings, change);
  std::vector<Alert> out;
  for (Open& one : open_) {
    const Alert& alert = one.alert;
    const bool old =
        alert.kind == AlertKind::lost && alert.times > 0 && now - alert.since >= settings.lost_for;
    if (old) clear(alert.kind, alert.id, {.code = alert_expired, .values = {alert.times}});
    if (take_step(now, settings, one)) out.push_back(alert);
  }
  std::erase_if(open_, [](const Open& one) { return one.over; });
  return out;
}

std::vector<Alert> Alerts::open() const {
  std::vector<Alert> out;
  for (const Open& one : open_)
    out.push_back(one.alert);
  return out;
}

// If nobody was told of an alert, nobody is told of its end.
bool Alerts::take_step(Instant now, const AlertSettings& settings, Open& one) {
  Alert& alert = one.alert;
  const bool first = alert.times == 0;
  if (one.over) {
    alert.step = AlertStep::cleared;
    return !first;
  }
  if (now < one.next) return false;
  one.next = now + settings.every;
  alert.step = first ? AlertStep::raised : AlertStep::repeated;
  ++alert.times;
  return true;
}

void Alerts::dropped(const HostId& host) {
  for (const AlertKind kind : {AlertKind::faulty, AlertKind::not_ready, AlertKind::unschedulable})
    clear(kind, host.text, {.code = host_removed});
}

void Alerts::take(Instant now, const AlertSettings& settings, const Change& change) {
  if (change.kind == ActorKind::vm) take_vm(now, change);
  if (change.kind == ActorKind::migration) take_migration(now, change);
  if (change.kind == ActorKind::host) take_host(now, change);
  if (change.kind == ActorKind::pool) take_pool(now, settings, change);
}

void Alerts::take_vm(Instant now, const Change& change) {
  const auto stranded = name_of(VmState::stranded);
  const bool is_gone = change.to == name_of(VmState::gone);
  const ReasonCode code = change.reason.code;
  if (change.to == stranded || code == broken_by_owner) {
    raise(AlertKind::stranded, change, now, now);
  } else if (change.from != change.to || old_cause_is_gone(change)) {
    clear(AlertKind::stranded, change.id, change.reason);
  }
  if (is_gone && code == lost) raise(AlertKind::lost, change, now, now);
  if (!is_gone) clear(AlertKind::lost, change.id, change.reason);
  if (code == runs_on_both) raise(AlertKind::twice, change, now, now);
  if (old_cause_is_gone(change)) clear(AlertKind::twice, change.id, change.reason);
  if (is_gone || code == snapshots_restored) clear(AlertKind::snapshots, change.id, change.reason);
  if (!is_gone && code == snapshots_not_restored) raise(AlertKind::snapshots, change, now, now);
  if (code == autostart_failed) raise(AlertKind::not_started, change, now, now + kStorageIsLate);
  if (!is_gone || code == autostart_over) clear(AlertKind::not_started, change.id, change.reason);
  if (code == ping_pong) raise(AlertKind::ping_pong, change, now, now);
  if (is_gone || code == ping_pong_over) clear(AlertKind::ping_pong, change.id, change.reason);
}

// If the reason contains a command for an operator, repeats the `stranded` alert at once.
void Alerts::take_migration(Instant now, const Change& change) {
  const ReasonCode code = change.reason.code;
  constexpr std::array kForPeople{needs_operator, ran_meanwhile,   resume_stuck,
                                  half_open,      migration_hangs, runs_twice};
  if (std::ranges::count(kForPeople, code) == 0) return;
  for (Open& one : open_) {
    if (one.alert.kind != AlertKind::stranded || one.alert.id != change.vm || one.over) continue;
    one.alert.reason = change.reason;
    one.next = now;
  }
}

// A retry makes a faulty host `asleep`, `waking` or `unreachable`, so the alert continues.
void Alerts::take_host(Instant now, const Change& change) {
  const ReasonCode code = change.reason.code;
  if (code == host_not_ready) raise(AlertKind::not_ready, change, now, now);
  if (code == host_ready || code == host_tried_again)
    clear(AlertKind::not_ready, change.id, change.reason);
  if (code == cloud_closed) raise(AlertKind::unschedulable, change, now, now);
  if (code == cloud_open) clear(AlertKind::unschedulable, change.id, change.reason);
  if (change.from == change.to) return;
  const auto faulty = name_of(HostState::faulty);
  const bool slept = change.to == name_of(HostState::asleep) &&
                     (change.from != faulty || code == power_asleep) &&
                     change.from != name_of(HostState::waking);
  if (change.to == faulty || code == went_off_in_use) raise(AlertKind::faulty, change, now, now);
  if (change.to == name_of(HostState::awake) || slept)
    clear(AlertKind::faulty, change.id, change.reason);
}

// An event about alert.command or the settings does not show that the pool works again.
void Alerts::take_pool(Instant now, const AlertSettings& settings, const Change& change) {
  const ReasonCode code = change.reason.code;
  if (code == standby_lacks) return raise(AlertKind::degraded, change, now, now + kPeerIsLate);
  if (code == standby_ready) return clear(AlertKind::degraded, change.id, change.reason);
  if (code == alert_failed || code == alert_works || change.to == "running") return;
  if (change.to == name_of(PoolState::blind) || change.to == name_of(PoolState::held))
    raise(AlertKind::held, change, now, now + settings.held_after);
  else
    clear(AlertKind::held, change.id, change.reason);
}

// An open alert gets the newest reason for its next repetition.
void Alerts::raise(AlertKind kind, const Change& change, Instant now, Instant first) {
  const auto same = [&](const Open& one) {
    return one.alert.kind == kind && one.alert.id == change.id && !one.over;
  };
  auto found = std::ranges::find_if(open_, same);
  if (found == open_.end()) {
    Alert alert{.kind = kind, .actor = change.kind, .id = change.id, .since = now};
    found = open_.insert(found, Open{std::move(alert), first});
  }
  found->alert.name = change.name;
  found->alert.host = change.kind == ActorKind::vm ? change.host : std::string{};
  found->alert.reason = change.reason;
}

void Alerts::clear(AlertKind kind, const std::string& id, const Reason& why) {
  for (Open& one : open_) {
    if (one.alert.kind != kind || one.alert.id != id || one.over) continue;
    one.over = true;
    one.alert.reason = why;
  }
}

std::string alert_line(const Alert& alert, const std::string& pool, Duration since, Duration wall) {
  std::string out;
  Writer line{out};
  line("alert", alert.kind)("step", alert.step)("times", alert.times)("pool", pool);
  line("since_ms", since)("wall_ms", wall);
  line("actor", alert.actor)("id", alert.id)("name", alert.name)("host", alert.host);
  line("text", to_text(alert.reason))("reason", alert.reason);
  line.end();
  return out;
}

}  // namespace actors
