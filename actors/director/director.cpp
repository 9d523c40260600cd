#include "actors/director/director.h"

#include <algorithm>
#include <utility>

#include "reactor/invariant.h"

namespace actors {

using enum ReasonCode;
using reactor::Instant;

// These two are not in the header, because they are slow to compile.
Director::Director() = default;
Director::~Director() = default;

Director::Director(Settings settings) {
  stage_.pool.use(std::move(settings));
  const bool known = moves_.use_policy();
  INVARIANT(known);
  ensure_hosts({});
  stage_.touch_all();
}

Turn Director::turn(Instant now, const std::vector<Input>& inputs) {
  stage_.begin(now);
  ticked_ = false;
  for (const Input& input : inputs)
    std::visit([this](const auto& known) { take(known); }, input);
  settle();
  return std::exchange(stage_.out, {});
}

// Hosts come last, so that no host goes to sleep that a VM has just chosen.
void Director::settle() {
  if (ticked_) tick();
  kept_moves_.settle();
  moves_.set_terms();
  vms_.measure_desks();
  guard_.wait_for_hosts();
  guard_.end_pause();
  if (guard_.may_act()) moves_.plan();
  if (guard_.may_act()) moves_.start_ready();
  if (stage_.pool.hosts.size() > stage_.pool.settings.hosts.size()) drop_unplanned();
  feed_hosts();
  checks_.end_turn();
  guard_.weigh_silence();
  tell_people();
  for (const HostId& id : std::exchange(stage_.changed_records, {}))
    if (Host* host = stage_.pool.find(id)) keep_record(*host);
}

// A long record is written less often. Otherwise a host with thousands of definitions could flood
// Redis and the journal.
void Director::keep_record(Host& host) {
  constexpr Duration kForHundredVms{1'000};
  host.record_changed = stage_.now < host.keep_record_at;
  if (host.record_changed) return stage_.agenda.look_again(host, host.keep_record_at);
  host.keep_record_at = stage_.now + kForHundredVms * (host.record.length() / 100);
  stage_.ask(effect::KeepRecord{host.plan.name, host.record});
}

void Director::tick() {
  migrations_.tick();
  restorer_.tick();
  vms_.tick();
}

void Director::feed_hosts() {
  readiness_.choose_reserve();
  for (Host* host : stage_.agenda.take_hosts()) {
    if (const auto until = host->record.maintenance_until(); until && stage_.now >= *until)
      take(input::MaintenanceAsked{host->plan.name, false});
    if (!blind()) checks_.recheck(*host);
    hosts_.feed(*host);
    commands_.go_on(*host);
    surveys_.ask_again(*host);
    if (ticked_) tick(*host);
    if (host->record_changed) stage_.keep_record(host->plan.name);
    note_due(*host);
  }
}

void Director::tick(Host& host) {
  hosts_.tell(host, reactor::Tick{});
  links_.ask_hello_again(host);
  sightings_.look_again(host);
}

// Schedules the host's next check at its earliest deadline: a change of its power state, the end of
// a ticket or of a maintenance, a question to repeat, or a pretended sleep in a dry run.
void Director::note_due(Host& host) {
  const auto at = [&](std::optional<Instant> when) {
    if (when) stage_.agenda.look_again(host, *when);
  };
  const Settings& settings = stage_.pool.settings;
  at(host.actor.due(host.plan, settings.power));
  at(host.desk.due());
  if (const Instant until = host.rejections.awake_until(host.actor.since()); stage_.now < until)
    at(until);
  at(host.record.maintenance_until());
  if (host.reading_hello) at(host.read_hello_again);
  if (!host.passing.empty()) at(host.look_again);
  const bool awake = host.actor.state() == HostState::awake;
  const bool may_sleep = awake && host.known && guard_.may_act() && !host.record.in_maintenance();
  if (settings.dry_run && may_sleep && host.said_idle != dry_run_sleep)
    at(host.actor.idle_at(host.plan, settings.power));
}

void Director::take(const input::Leading& event) {
  guard_.take(event);
  kept_moves_.take(event);
  for (const VmId& vm : event.snapshots)
    restorer_.take(input::SnapshotsSaved{vm});
  for (auto& [id, host] : stage_.pool.hosts)
    meet(host, event.records);
}

// A hello can close the link. Migrations must be told, because they then miss the events of this
// host.
void Director::take(const input::Hello& event) {
  const Host* host = stage_.pool.find(event.host);
  const bool was_linked = host && host->linked;
  links_.take(event);
  guard_.said_hello(event.host);
  if (was_linked && !host->linked) migrations_.unlinked(event.host);
}

// If `records` lacks the host, our record is the newest, and Redis may have lost its copy.
void Director::meet(Host& host, const input::HostRecords& records) {
  const HostId id = host.plan.name;
  if (!blind()) links_.ask_hello(host);
  if (!records.contains(id)) return stage_.keep_record(id);
  readiness_.load(host, records.at(id));
  hosts_.recall_use(id);
}

void Director::tell_people() {
  for (Alert& alert : alerts_.on(stage_.now, stage_.pool.settings.alerts, stage_.out.changes))
    stage_.ask(effect::SendAlert{std::move(alert)});
}

// The tail reports only the first failure of alert.command, and when the command works again.
void Director::take(const input::AlertDone& event) {
  const bool failing = event.failure.has_value();
  if (std::exchange(alert_failing_, failing) == failing) return;
  const PoolState state = pool_state();
  if (failing)
    return stage_.say_pool(state, state, {.code = alert_failed, .detail = event.failure->detail});
  stage_.say_pool(state, state, {.code = alert_works});
}

void Director::take(const input::NewSettings& event) {
  stage_.pool.use(event.settings);
  moves_.use_policy();
  ensure_hosts(event.records);
  warn_of_vms_left();
  drop_unplanned();
  stage_.touch_all();
  guard_.hosts_changed();
  stage_.say_pool("running", "running", {.code = settings_read, .detail = event.difference});
  for (auto& [id, host] : stage_.pool.hosts) {
    checks_.reset(host);
    surveys_.judge_residents(id);
  }
}

void Director::warn_of_vms_left() {
  for (const auto& [id, host] : stage_.pool.hosts) {
    const std::int64_t vms = std::ssize(host.use.residents) + std::ssize(host.record.shut_off());
    if (!host.order && vms > 0) stage_.say_of(host, {.code = removed_in_use, .values = {vms}});
  }
}

void Director::ensure_hosts(const input::HostRecords& records) {
  Pool& pool = stage_.pool;
  for (const HostPlan& plan : pool.settings.hosts)
    pool.hosts.try_emplace(plan.name);
  pool.order_hosts();
  for (const HostPlan& plan : pool.settings.hosts) {
    Host& host = pool.hosts.at(plan.name);
    const bool added = host.plan.name.text.empty();
    pool.plan(host);
    if (!host.link_uri.empty()) links_.open(host);  // conf.yaml may have another URI now
    if (!added) continue;
    host.desk = AdmissionDesk{plan.name};
    if (!blind() || records.contains(plan.name)) meet(host, records);
  }
}

// A host that was removed from conf.yaml is forgotten when no VM or migration of ours is there.
// Until then it stays awake, and the policy ignores it.
void Director::drop_unplanned() {
  Pool& pool = stage_.pool;
  std::set<HostId> planned;
  for (const HostPlan& plan : pool.settings.hosts)
    planned.insert(plan.name);
  for (auto& [id, host] : pool.hosts) {
    if (planned.contains(id)) continue;
    host.plan.may_sleep = false;
    stage_.touch(host);
    if (Pool::needed_by(host) == 0) links_.close(host);
  }
  for (auto next = pool.hosts.begin(); next != pool.hosts.end();) {
    const auto entry = next++;
    if (planned.contains(entry->first) || Pool::needed_by(entry->second) > 0) continue;
    forget(entry->second);
    pool.hosts.erase(entry);
  }
  pool.order_hosts();
}

// Call this before the host is removed.
void Director::forget(Host& host) {
  stage_.agenda.forget(host);
  alerts_.dropped(host.plan.name);
  readiness_.forget(host.plan.name);
  guard_.hosts_changed();
}

}  // namespace actors
