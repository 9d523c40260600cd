#include "actors/reconciler/pool_guard.h"

#include <algorithm>
#include <utility>

#include "actors/pool/inhibited.h"

namespace actors {

using enum ReasonCode;

namespace {

constexpr std::int64_t kMinUnreachable = 2;  // a single unreachable host never stops the pool

Presence presence_of(const HostActor& host) {
  if (host.state() == HostState::awake) return Presence::awake;
  if (host.state() != HostState::unreachable || host.in_maintenance()) return Presence::excused;
  if (host.power().heard_once()) return Presence::missing;
  const bool up = host.info() && host.info()->state != ports::AgentState::down;
  return up ? Presence::expected : Presence::excused;
}

}  // namespace

PoolState PoolGuard::state() const {
  if (why_not_leading_) return PoolState::not_leading;
  if (held_ || outside_hold_) return PoolState::held;
  return pauses(context_.pool) ? PoolState::paused : PoolState::leading;
}

std::optional<Reason> PoolGuard::why_held() const {
  if (outside_hold_) return outside_hold_;
  const Inhibitor* pause = pauses(context_.pool);
  return held_ || !pause ? held_ : pause->reason();
}

void PoolGuard::take(const input::StandbyChanged& event) {
  say(state(),
      {.code = event.lacks.empty() ? standby_ready : standby_lacks, .detail = event.lacks});
}

void PoolGuard::take(const input::SamplesUnread& event) {
  context_.reads_since = context_.now;
  is_outdated_ |= event.since >= context_.pool.settings.power.unreachable_after;
}

// The tail gets only the first cause, because the texts of one outage differ.
void PoolGuard::hold(Reason why) {
  const PoolState from = state();
  if (std::exchange(outside_hold_, why)) return;
  say(from, std::move(why));
  context_.touch_all();
}

void PoolGuard::release(Reason why) {
  const PoolState from = state();
  if (!std::exchange(outside_hold_, std::nullopt)) return;
  say(from, std::move(why));
  context_.touch_all();
}

void PoolGuard::say(PoolState from, Reason reason) {
  context_.report_pool(std::move(reason), name_of(state())).from = name_of(from);
}

void PoolGuard::take(const input::Leading& event) {
  context_.epoch = std::max(context_.epoch, event.epoch);
  const PoolState from = state();
  why_not_leading_.reset();
  if (!led_since_) led_since_ = context_.now;
  context_.leads_since = context_.now;
  say(from, {.code = leading_pool, .values = {event.epoch}});
  if (const auto why = why_held()) say(state(), *why);
  context_.touch_all();
}

void PoolGuard::take(const input::NotLeading& event) {
  if (why_not_leading_ == event.why) return;
  const PoolState from = state();
  why_not_leading_ = event.why;
  say(from, {.code = pool_not_leading, .detail = event.why});
  context_.touch_all();
}

void PoolGuard::count(Host& host, bool removed) {
  const Presence now = removed ? Presence::excused : presence_of(host.actor);
  if (now == host.presence) return;
  --hosts_[std::exchange(host.presence, now)];
  ++hosts_[now];
}

// An earlier controller may have started a migration that only one host shows. So wait for all
// hosts, but not for ever. If too many are missing, the pool is held anyway.
void PoolGuard::wait_for_hosts() {
  // By then, an earlier turn has found each silent host unreachable.
  constexpr reactor::Duration kMargin{200};
  const auto has_read = context_.now - context_.reads_since;
  if (has_read > context_.pool.settings.power.unreachable_after + kMargin &&
      std::exchange(is_outdated_, false))
    context_.touch_all();
  if (synced_ || !led_since_) return;
  const bool waited = context_.now - *led_since_ >= context_.pool.settings.startup_timeout;
  if (!waited && !met_all()) return;
  synced_ = true;
  if (waited) count_unreachable();
  context_.touch_all();
}

// False while a VM leaves a host for a target that is not known yet.
bool PoolGuard::met_all() const {
  if (!unmet_.empty()) return false;
  for (const auto& [id, host] : context_.pool.hosts)
    for (const VmId& watched : host.watched()) {
      const VmEntry& vm = context_.pool.inventory.at(watched);
      if (vm.on(id).leaves() && !vm.on(id).is_superseded() && !ends_of(vm)) return false;
    }
  return true;
}

// After an interruption of the leadership, hosts first get `host.unreachable_after` to report.
void PoolGuard::count_unreachable() {
  const Settings& settings = context_.pool.settings;
  const bool early = context_.now - context_.leads_since < settings.power.unreachable_after;
  if (why_not_leading_ || early) return;
  const auto unreachable = hosts_[Presence::missing] + (synced_ ? hosts_[Presence::expected] : 0);
  const auto all = unreachable + hosts_[Presence::awake];
  const std::int64_t limit = settings.guard.max_unreachable_pct;
  const bool hold = unreachable >= kMinUnreachable && unreachable * 100 > limit * all;
  if (hold == held_.has_value()) return;
  const PoolState from = state();
  const Reason why{.code = hold ? hosts_unreachable : hosts_reachable,
                   .values = {unreachable, all, limit}};
  held_ = hold ? std::optional{why} : std::nullopt;
  say(from, why);
  context_.touch_all();
}

}  // namespace actors
