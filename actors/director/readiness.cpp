#include "actors/director/readiness.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "actors/policy/places.h"
#include "actors/policy/rooms.h"
#include "actors/pool/doubt.h"

namespace actors {

using enum ReasonCode;

namespace {

/// Prefers awake hosts, so that we never wake one host while another falls asleep.
std::optional<int> reserve_rank(const Host& host) {
  return Pool::needed_by(host) > 0 ? std::nullopt : wait_for(host);
}

/// Returns the longest wake time (95th percentile) of any host. If no host has woken yet, returns
/// the time limit for one way of waking.
Duration longest_wake(const Pool& pool) {
  Duration longest{};
  for (const Host* host : pool.in_order())
    longest = std::max(longest, host->record.percentile(95).value_or(Duration{}));
  return longest > Duration{} ? longest : pool.settings.power.wake_each;
}

/// True if the host answers again after it went to sleep, whether or not nemuri woke it.
bool is_back(const HostChanged& change) {
  return change.reason.code == said_hello || change.reason.code == woke_unasked;
}

/// How many empty hosts `power.spare` needs.
std::int64_t spare_hosts(const Pool& pool) {
  if (pool.settings.power.spare == 0) return 0;
  const auto in_use = [](const Host* host) {
    return Pool::needed_by(*host) > 0 && wait_for(*host);
  };
  return Rooms{pool}.hosts_needed() - std::ranges::count_if(pool.in_order(), in_use);
}

}  // namespace

std::string why_awake(const Pool& pool, PoolState pool_state, const Host& host) {
  if (pool.settings.dry_run) return "this is a dry run";
  if (pool_state != PoolState::leading)
    return "nothing is put to sleep while the pool is " + std::string{name_of(pool_state)};
  if (const std::string duties = duties_of(host); !host.plan.may_sleep && !duties.empty())
    return "it is never put to sleep, because other machines need it: " + duties;
  if (!host.plan.may_sleep) return "it is never put to sleep (may_sleep, power.never_sleep)";
  if (host.record.in_maintenance()) return "it is in maintenance";
  if (const auto doubt = why_in_doubt(pool, host.plan.name)) return to_text(*doubt);
  if (host.use.moves > 0) return "needed by a migration";
  if (const auto vms = Pool::needed_by(host); vms > 0)
    return to_text({.code = host_needed, .values = {vms}});
  const HostState state = host.actor.state();
  if (state == HostState::silent || state == HostState::faulty)
    return "it is " + std::string{name_of(state)};
  return {};
}

void Readiness::load(Host& host, const HostRecord& saved) {
  host.record = saved;
  if (host.order) pool_.plan(host);  // the record may name duties
  find_old_definitions(host);
}

// Saves until when the host stays awake for a person. Each command extends this time. To avoid
// many writes, we save only an extension of more than a tenth of power.after_hand.
void Readiness::note_use(Host& host) {
  const Duration step = pool_.settings.power.after_hand / 10;
  const reactor::Instant until = host.actor.used_until();
  if (until - host.record.used_until() <= step) return;
  host.record.use(until);
  stage_.keep_record(host.plan.name);
}

void Readiness::note_duties(Host& host) {
  std::string duties = host.plan.sleeps_on_duty ? "" : duties_of(host);
  if (duties == host.record.duties()) return;
  host.record.serve(std::move(duties));
  stage_.keep_record(host.plan.name);
}

void Readiness::take(const input::Linked& event) {
  Host* host = pool_.find(event.host);
  if (!host) return;
  if (host->record.listed(event.domains)) stage_.keep_record(event.host);
  find_old_definitions(*host);
}

// Marks the definitions of VMs that run on another host as old. A VM that migrates to this host may
// have arrived and ended already.
void Readiness::find_old_definitions(Host& host) {
  for (const auto& [id, name] : host.record.shut_off()) {
    const auto vm = pool_.vms.find(id);
    const bool elsewhere = vm != pool_.vms.end() && vm->second.actor.host() != host.plan.name &&
                           (!pool_.migration_of(id) || vm->second.actor.target() != host.plan.name);
    if (elsewhere && host.record.ran_elsewhere(id)) stage_.keep_record(host.plan.name);
  }
}

// Saves the record if the look changed it, so the next controller does not list a removed VM.
void Readiness::take(const input::LookDone& event) {
  Host* host = pool_.find(event.host);
  if (!host || !event.look) return;
  const auto known = [&] {
    return std::pair{host->record.is_shut_off(event.vm), host->record.last_end(event.vm)};
  };
  const auto before = known();
  host->record.looked(*event.look);
  if (known() != before) stage_.keep_record(event.host);
}

void Readiness::take(const input::DrillAsked& event) {
  for (const HostId& id : event.hosts)
    if (Host* host = pool_.find(id)) ask_drill(*host);
}

void Readiness::take(const input::MaintenanceAsked& event) {
  Host* host = pool_.find(event.host);
  if (!host) return;
  if (!event.on) host->shunned_until.reset();  // its operator has repaired it
  const HostRecord& known = host->record;
  if (known.in_maintenance() == event.on && known.maintenance_until() == event.until) return;
  host->record.maintain(event.on, event.until);
  stage_.keep_record(event.host);  // the next controller must know of the maintenance
  stage_.touch_use(*host);
  guard_.hosts_changed();
  stage_.say_of(*host, {.code = event.on ? maintenance_begun : maintenance_over,
                        .about = event.host.text,
                        .clears_at = event.until});
}

void Readiness::ask_drill(Host& host) {
  if (const std::string why = why_awake(pool_, guard_.state(), host); !why.empty())
    return stage_.say_of(host, {.code = drill_impossible, .detail = why});
  drills_.ask(host.plan.name);
  stage_.touch(host);
}

void Readiness::cancel_drill(const Host& host) {
  const HostId& id = host.plan.name;
  if (!drills_.asked(id) || drills_.runs(id)) return;
  drills_.forget(id);
  stage_.say_of(host, {.code = drill_impossible, .detail = "a person has begun to use the host"});
}

// Otherwise the operator's command would wait for ever. And a host that sleeps in its drill is not
// woken during a maintenance, so it would block all other drills. While nemuri only looks for a VM
// on the host (`passing`), the drill keeps waiting.
void Readiness::drop_impossible_drill(const Host& host) {
  const HostId& id = host.plan.name;
  const bool may_end = host.record.in_maintenance() || (!drills_.runs(id) && host.passing.empty());
  if (!may_end || (!drills_.asked(id) && !drills_.runs(id))) return;
  const std::string why = why_awake(pool_, guard_.state(), host);
  if (why.empty()) return;
  drills_.forget(id);
  stage_.say_of(host, {.code = drill_impossible, .detail = why});
  stage_.touch_all();
}

// Returns how many VMs need the host, and whether it may sleep, is tested, or is in the reserve.
Needed Readiness::needs_of(Host& host) {
  drop_impossible_drill(host);
  if (host.record.in_maintenance()) return {};  // its operator may have switched it off
  const bool act = guard_.may_act() && !pool_.settings.dry_run;
  const bool known = act && host.known && weighed(host) &&
                     stage_.now >= host.rejections.awake_until(host.actor.since());
  const bool asleep = host.actor.state() == HostState::asleep;
  if (known || (act && asleep)) drills_.consider(stage_.now, host, pool_.settings);
  const bool drill = drills_.runs(host.plan.name);
  return {.vms = Pool::needed_by(host),
          .may_suspend = known && drills_.may_sleep(stage_.now, host, pool_.settings.power),
          .stranger = !host.hello && !guard_.why_blind() && !pool_.settings.dry_run,
          .drill = drill,
          .reserve = host.reserve && !drill && !drills_.asked(host.plan.name)};
}

// A host that has just woken waits one turn, because the next turn may choose it for the reserve.
bool Readiness::weighed(const Host& host) const {
  const PowerSettings& power = pool_.settings.power;
  return (power.reserve == 0 && power.spare == 0) || host.actor.since() < stage_.now;
}

void Readiness::choose_reserve() {
  const PowerSettings& power = pool_.settings.power;
  if (power.reserve && stage_.agenda.hosts().empty())
    return;  // only `auto` changes with time alone
  const std::int64_t wanted = std::max(
      spare_hosts(pool_),
      power.reserve ? *power.reserve : reserve_.wanted(stage_.now, longest_wake(pool_), power));
  if (wanted == 0 && !reserved_) return;
  reserved_ = wanted > 0;
  const std::set<const Host*> chosen = best_empty(wanted);
  for (auto& [id, host] : pool_.hosts)
    if (const bool now = chosen.contains(&host); std::exchange(host.reserve, now) != now)
      stage_.touch(host);
}

std::set<const Host*> Readiness::best_empty(std::int64_t most) const {
  if (most == 0) return {};
  const bool rotate = pool_.settings.power.rotate;
  using Rank = std::tuple<int, bool, std::int64_t, std::int64_t, std::size_t>;
  std::vector<std::pair<Rank, const Host*>> ranked;
  ranked.reserve(pool_.in_order().size());
  for (const Host* host : pool_.in_order())
    if (const auto place = reserve_rank(*host); place && host->terms.spare)
      ranked.emplace_back(Rank{*place, host->plan.may_sleep, host->record.grade(),
                               rotate ? -host->record.sleeps() : 0, *host->order},
                          host);
  std::ranges::sort(ranked);  // no ties: the position in conf.yaml is unique
  if (std::ssize(ranked) > most) ranked.resize(static_cast<std::size_t>(most));
  std::set<const Host*> out;
  for (const auto& [rank, host] : ranked)
    out.insert(host);
  return out;
}

// Updates the wake record, and ends a drill if this was its last step.
void Readiness::changed(Host& host, const HostChanged& change, reactor::Instant since) {
  const Waking& wake = host.actor.last_wake();
  const Duration took = stage_.now - since;
  const bool woke = change.from == HostState::waking && change.to == HostState::awake;
  const bool failed = change.from == HostState::waking && change.to == HostState::faulty;
  const bool slept = change.from == HostState::suspending && change.to == HostState::asleep;
  const bool resumed =
      woke && host.hello && host.hello->boot == host.slept_boot && !host.actor.refused_sleep();
  if (woke)
    host.record.woke(stage_.now, host.plan, wake.way(), took, stage_.now - wake.turn_since(),
                     resumed);
  if (failed) host.record.failed(host.plan, wake.way());
  if (slept) host.record.slept();
  if (change.to == HostState::asleep) host.slept_boot = host.hello ? host.hello->boot : BootId{};
  if (woke || failed || slept) stage_.keep_record(host.plan.name);
  note_power(host, change);
  if (!drills_.moved(host.plan.name, change.to)) return;
  if (is_back(change)) drill_ended(host, took, resumed);
  stage_.touch_all();  // the next host can be tested
}

// Saves that the host may be on. Otherwise the next controller would trust the agent's last report,
// and assume that the host sleeps.
void Readiness::note_power(Host& host, const HostChanged& change) {
  const bool doubts = change.to == HostState::waking || change.to == HostState::faulty;
  const bool answered = change.to == HostState::awake || change.from == HostState::awake;
  if (doubts == answered || doubts == host.record.may_be_on()) return;
  host.record.may_be_on(doubts);
  stage_.keep_record(host.plan.name);
}

// Reports the result of a drill. If the host woke too early or did not resume (it was off or was
// reset), it is tested again after a long pause. Otherwise no other host would get its turn.
void Readiness::drill_ended(Host& host, Duration took, bool resumed) {
  if (!resumed) {
    host.drill_not_before = stage_.now + pool_.settings.power.backoff_longest;
    return stage_.say_of(host, {.code = drill_failed, .clears_at = host.drill_not_before});
  }
  stage_.say_of(host, {.code = drill_passed,
                       .values = {took.count()},
                       .detail = way_name(host.plan, host.actor.last_wake().way())});
}

}  // namespace actors
