#include "actors/pool/alerts.h"

#include <algorithm>
#include <array>
#include <utility>

#include "actors/base/json_text.h"
#include "actors/base/text.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/local_disks.h"
#include "actors/pool/pool.h"
#include "actors/pool/reachability.h"

namespace actors {

using enum ReasonCode;
using reactor::Instant;

namespace {

constexpr Duration kStorageIsLate{120'000};   // after a power cut, the first starts may fail
constexpr Duration kAutostartIsLate{60'000};  // after its host has booted
constexpr Duration kPeerIsLate{600'000};      // longer than a reboot of its machine
constexpr Duration kVmsAreSilent{30'000};     // longer than a restart of libvirtd or the agent
constexpr Duration kNoVmLeaves{1'200'000};    // a target's boot, and then 100 GiB at 1 Gbit/s
constexpr Duration kLongUse{6 * 3'600'000}, kLongFreeze{300'000};  // a frozen guest cannot write
constexpr Duration kMountIsLost{60'000};   // longer than a remount, or a failover of its server
constexpr Duration kSpareIsGone{120'000};  // longer than a restart of a host's libvirtd or agent
constexpr std::int64_t kFailuresInARow = 3;
constexpr Duration kCommandIsLate{5'400'000};  // longer than the timeout of its client
constexpr Duration kRetriesEnd{7'200'000};     // far longer than a VM's cool-down

Change about_host(const std::string& host, Reason why) {
  return {ActorKind::host, host, host, {}, {}, std::move(why), {}, {}};
}

// A VM is `unmanaged` while it runs on two hosts, or somebody's migration of it is broken. Returns
// true if the VM leaves this state, or stays in it for a new reason that ends such an alert.
bool old_cause_is_gone(const Change& change) {
  constexpr std::array kOthers{excluded,  foreign_job_running, paused_by_owner,   broken_by_owner,
                               unmovable, no_host_can_take,    paused_for_memory, arrived_paused};
  const auto unmanaged = name_of(VmState::unmanaged);
  return change.from == unmanaged &&
         (change.to != unmanaged || std::ranges::count(kOthers, change.reason.code) > 0);
}

// Returns the host's lost mounts on which VMs of the pool have disks, for people. Empty: none.
std::string needed_lost_mounts(const Pool& pool, const Host& host) {
  const auto& info = host.actor.info();
  if (!host.actor.answers() || !info || !info->facts || !info->facts->lost_mounts) return {};
  std::string out;
  for (const auto& mount : *info->facts->lost_mounts) {
    const auto uses_it = [&](const auto& vm) {
      return std::ranges::count(vm.second.attachments.backends, mount.first) > 0;
    };
    if (std::ranges::any_of(pool.vms, uses_it))
      out += (out.empty() ? "" : ", ") + in_quotes(mount.first) + " (" + mount.second + ")";
  }
  return out;
}

const char* why_not_stuck(const Host& host) {
  if (host.use.residents.empty()) return "it is empty";
  return host.actor.in_maintenance() ? "a VM leaves it" : "its maintenance has ended";
}

// Returns a line for each VM that migrates, although this controller has no migration of it.
std::vector<Change> foreign_migrations(const Pool& pool) {
  std::vector<Change> out;
  for (const auto& [id, host] : pool.hosts)
    for (const VmId& vm : host.watched()) {
      const Copy& copy = pool.inventory.at(vm).on(id);
      if (!runs_here(copy.state) || !copy.leaves() || pool.migration_of(vm)) continue;
      const Reason why = for_vm(
          {migrates_long, {Duration{Alerts::kLongMigration}.count()}, id.text}, copy.name, vm);
      out.push_back({ActorKind::vm, vm.text(), copy.name, {}, {}, why, {}, id.text});
    }
  return out;
}

}  // namespace

std::vector<Alert> Alerts::on(Instant now, const AlertSettings& settings,
                              const std::vector<Change>& changes) {
  for (const Change& change : changes)
    take(now, settings, change);
  for (auto next = failures_.begin(); next != failures_.end();)
    if (const auto& [host, failures] = *next++; now - failures.last >= kRetriesEnd)
      end_failures(HostId{host}, "no migration from it has failed for two hours");
  std::vector<Alert> out;
  for (Open& one : open_) {
    const Alert& alert = one.alert;
    const bool expires = alert.kind == AlertKind::lost || alert.kind == AlertKind::key_replaced;
    const Duration lasts = alert.kind == AlertKind::lost ? settings.lost_for : settings.every;
    const bool old = expires && alert.times > 0 && now - alert.since >= lasts;
    if (old) clear(alert.kind, alert.id, {.code = alert_expired, .values = {alert.times}});
    if (take_step(now, settings, one)) out.push_back(alert);
  }
  std::erase_if(open_, [](const Open& one) { return one.over; });
  return out;
}

std::vector<Alert> Alerts::open() const {
  std::vector<Alert> out;
  for (const Open& one : open_)
    if (one.alert.times > 0) out.push_back(one.alert);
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
  failures_.erase(host);
  for (const Open& one : open_)
    if (one.alert.actor == ActorKind::host)
      clear(one.alert.kind, host.text, {.code = host_removed});
}

// A new controller knows the VMs of a silent host only from its agent's last report. After a power
// cut, such a host may still boot. An empty host may be silent because a person works on it.
//
// A dead host with S3 looks asleep, so nemuri tries to wake it. Its VMs are missing all the same.
void Alerts::watch(Instant now, const Pool& pool, const Host& host, bool leads) {
  const HostActor& actor = host.actor;
  const bool vms_are_missing = !host.use.residents.empty() &&
                               reachability_on(now, pool, host) == ports::Reachability::unreachable;
  const bool silent = leads && (actor.state() == HostState::unreachable || vms_are_missing);
  const std::string lost_mounts = needed_lost_mounts(pool, host);
  const bool exhausted =
      actor.answers() && host.load.pressure() == ports::MemoryPressure::exhausted;
  const bool stays_short = host.stuck && host.stuck->code == memory_stays_short;
  const bool has_trouble = silent || exhausted || stays_short || !lost_mounts.empty();
  if (!has_trouble && !actor.in_maintenance() && open_.empty()) return;
  const std::string& name = host.name().text;
  const std::int64_t residents = std::ssize(host.use.residents);
  const std::int64_t vms = std::max(residents, actor.info() ? std::ssize(actor.info()->vms) : 0);
  const bool excused =
      actor.in_maintenance() || actor.record().last_power() == LastPower::switched_off;
  const auto over = [&](AlertKind kind, const char* why) {
    clear(kind, name, {.code = trouble_over, .detail = why});
  };
  if (silent && (vms > 0 || !excused))
    raise_if_it_lasts(AlertKind::unreachable, {stays_silent, {vms}, name}, now,
                      residents > 0 ? kVmsAreSilent : kPeerIsLate);
  else
    over(AlertKind::unreachable, actor.answers() ? "it answers again" : "see nemuri status");
  if (actor.in_maintenance() && residents > 0 && !moves_disks_now(pool, host.name()))
    raise_if_it_lasts(AlertKind::maintenance_stuck, {maintenance_stuck, {residents}, name}, now,
                      kNoVmLeaves);
  else
    over(AlertKind::maintenance_stuck, why_not_stuck(host));
  if (exhausted)
    raise_if_it_lasts(AlertKind::out_of_memory, {memory_exhausted, {}, name}, now, {});
  else if (stays_short)
    raise_if_it_lasts(AlertKind::out_of_memory, {memory_stays_short, {}, name}, now, kPeerIsLate);
  else
    over(AlertKind::out_of_memory, "its VMs fit, or leave");
  if (!lost_mounts.empty())
    raise_if_it_lasts(AlertKind::mount_lost, {mount_lost, {}, name, lost_mounts}, now,
                      kMountIsLost);
  else
    over(AlertKind::mount_lost,
         actor.answers() ? "no VM lacks a mount there" : "see nemuri status");
}

void Alerts::watch_spare(Instant now, const Settings& settings, bool lacks_spare) {
  const std::string& name = settings.pool;
  if (!lacks_spare)
    return clear(AlertKind::no_spare, name,
                 {.code = trouble_over, .detail = "it has that room again"});
  const Reason why{no_spare, {settings.power.failover_hosts}};
  raise(AlertKind::no_spare, {ActorKind::pool, name, name, {}, {}, why, {}, {}}, now,
        now + kSpareIsGone);
}

void Alerts::watch_waits(Instant now, const Pool& pool) {
  std::set<std::string> lasting;
  for (const Change& vm : foreign_migrations(pool))
    if (lasting.insert(vm.id).second) raise(AlertKind::in_use, vm, now, now + kLongMigration);
  for (const Inhibitor& one : pool.inhibitors.all()) {
    const bool frozen = one.id.name == name_of(ports::UseKind::freeze);
    if (one.is_deliberate() || !one.wakes() || now - one.since < (frozen ? kLongFreeze : kLongUse))
      continue;
    const Change subject = about_subject(pool, one, {.code = inhibited_long, .detail = one.why});
    if (lasting.insert(subject.id).second) raise(AlertKind::in_use, subject, one.since, now);
  }
  for (const Open& one : open_)
    if (one.alert.kind == AlertKind::in_use && !lasting.contains(one.alert.id))
      clear(AlertKind::in_use, one.alert.id,
            {.code = trouble_over, .detail = "nemuri no longer waits"});
}

void Alerts::watch_reboot(Instant now, const RollingReboot& reboot) {
  const std::optional<Reason> why = reboot.needs_operator();
  if (why)
    raise_if_it_lasts(AlertKind::reboot_stuck, *why, now,
                      why->code == reboot_stopped ? Duration{} : kCommandIsLate);
  for (const Open& one : open_)
    if (one.alert.kind == AlertKind::reboot_stuck && (!why || why->about != one.alert.id))
      clear(AlertKind::reboot_stuck, one.alert.id,
            {.code = trouble_over, .detail = "the reboot goes on, or has ended"});
}

// The wait begins again when the reason changes, for example because a VM has left.
void Alerts::raise_if_it_lasts(AlertKind kind, const Reason& why, Instant now, Duration after) {
  std::erase_if(open_, [&](const Open& one) {
    const Alert& alert = one.alert;
    return alert.kind == kind && alert.id == why.about && alert.times == 0 && alert.reason != why;
  });
  raise(kind, about_host(why.about, why), now, now + after);
}

// One alert for each source, because a firewall or a wrong certificate stops all of its VMs.
void Alerts::count_failures(Instant now, const Change& change) {
  if (change.from == change.to) return;
  if (change.to == name_of(Phase::complete))
    return end_failures({change.host}, "a migration from it is complete");
  if (change.to != name_of(Phase::failed)) return;
  Failures& failures = failures_[{change.host}];
  failures = {failures.count + 1, now};
  if (failures.count < kFailuresInARow) return;
  const Reason why{migrations_failing,
                   {failures.count},
                   {},
                   as_name(change.name) + ": " + to_text(change.reason)};
  raise(AlertKind::migrations_failing, about_host(change.host, why), now, now);
}

void Alerts::end_failures(const HostId& host, const std::string& why) {
  clear(AlertKind::migrations_failing, host.text, {.code = trouble_over, .detail = why});
  failures_.erase(host);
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
  if (is_gone && (code == lost || code == left_behind)) raise(AlertKind::lost, change, now, now);
  if (code == ended_unseen) raise(AlertKind::lost, change, now, now + kAutostartIsLate);
  if (!is_gone) clear(AlertKind::lost, change.id, change.reason);
  // A VM that is made again from a file gets a new UUID.
  for (const Open& one : open_)
    if (code == first_seen && one.alert.kind == AlertKind::lost && one.alert.name == change.name)
      clear(AlertKind::lost, one.alert.id, change.reason);
  if (code == runs_on_both || code == shares_disk) raise(AlertKind::twice, change, now, now);
  if (old_cause_is_gone(change)) clear(AlertKind::twice, change.id, change.reason);
  if (is_gone || code == snapshots_restored) clear(AlertKind::snapshots, change.id, change.reason);
  if (!is_gone && code == snapshots_not_restored) raise(AlertKind::snapshots, change, now, now);
  if (code == autostart_failed) raise(AlertKind::not_started, change, now, now + kStorageIsLate);
  if (!is_gone || code == autostart_over) clear(AlertKind::not_started, change.id, change.reason);
  if (code == paused_by_io_error) raise(AlertKind::io_error, change, now, now);
  if (is_gone || code == io_error_over) clear(AlertKind::io_error, change.id, change.reason);
  if (code == disks_unsettled) raise(AlertKind::disks, change, now, now);
  if (code == disks_settled) clear(AlertKind::disks, change.id, change.reason);
  if (code == ping_pong) raise(AlertKind::ping_pong, change, now, now);
  if (is_gone || code == ping_pong_over) clear(AlertKind::ping_pong, change.id, change.reason);
}

// If the reason contains a command for an operator, repeats the `stranded` alert at once.
void Alerts::take_migration(Instant now, const Change& change) {
  count_failures(now, change);
  if (!asks_for_operator(change.reason.code)) return;
  for (Open& one : open_) {
    if (one.alert.kind != AlertKind::stranded || one.alert.id != change.vm || one.over) continue;
    one.alert.reason = change.reason;
    one.next = now;
  }
}

// A retry makes a faulty host `asleep`, `waking` or `unreachable`, so the alert continues.
void Alerts::take_host(Instant now, const Change& change) {
  const ReasonCode code = change.reason.code;
  if (code == host_fenced || (code == declared_dead && is_open(AlertKind::faulty, change.id)))
    raise(AlertKind::faulty, change, now, now);
  if (code == host_not_ready) raise(AlertKind::not_ready, change, now, now);
  if (code == host_ready || code == host_tried_again)
    clear(AlertKind::not_ready, change.id, change.reason);
  if (code == host_unschedulable) raise(AlertKind::unschedulable, change, now, now);
  if (code == host_schedulable) clear(AlertKind::unschedulable, change.id, change.reason);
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
  if (code == settings_faulty) return raise(AlertKind::misconfigured, change, now, now);
  if (code == settings_repaired) return clear(AlertKind::misconfigured, change.id, change.reason);
  if (code == key_replaced)
    return raise(AlertKind::key_replaced, about_host(change.reason.about, change.reason), now, now);
  if (code == standby_lacks) return raise(AlertKind::degraded, change, now, now + kPeerIsLate);
  if (code == standby_ready) return clear(AlertKind::degraded, change.id, change.reason);
  if (code == alert_failed || code == alert_works || !is_one_of<PoolState>(change.to)) return;
  if (change.to == name_of(PoolState::not_leading) || change.to == name_of(PoolState::held))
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

bool Alerts::is_open(AlertKind kind, const std::string& id) const {
  return std::ranges::any_of(open_, [&](const Open& one) {
    return one.alert.kind == kind && one.alert.id == id && !one.over;
  });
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
