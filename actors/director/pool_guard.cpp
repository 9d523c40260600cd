#include "actors/director/pool_guard.h"

#include <algorithm>
#include <utility>

namespace actors {

using enum ReasonCode;

namespace {

constexpr std::int64_t kLeastSilent = 2;  // a single silent host never stops the pool

Presence presence_of(const HostActor& host) {
  if (host.state() == HostState::awake) return Presence::awake;
  if (host.state() != HostState::silent || host.in_maintenance()) return Presence::excused;
  if (host.power().heard_once()) return Presence::missing;
  const bool up = host.info() && host.info()->state == ports::AgentState::up;
  return up ? Presence::expected : Presence::excused;
}

}  // namespace

PoolState PoolGuard::state() const {
  if (blind_) return PoolState::blind;
  if (held_) return PoolState::held;
  return paused_ ? PoolState::paused : PoolState::leading;
}

std::optional<Reason> PoolGuard::why_held() const {
  if (held_ || !paused_) return held_;
  return Reason{.code = pause_begun, .clears_at = paused_until_};
}

void PoolGuard::take(const input::PauseAsked& event) {
  if (event.on == paused_ && event.until == paused_until_) return;
  const PoolState from = state();
  paused_ = event.on;
  paused_until_ = event.until;
  stage_.ask(effect::SavePause{paused_, paused_until_});
  say(from, paused_ ? *why_held() : Reason{.code = pause_over});
  stage_.touch_all();
}

void PoolGuard::end_pause() {
  if (paused_ && paused_until_ && stage_.now >= *paused_until_) take(input::PauseAsked{false, {}});
}

void PoolGuard::say(PoolState from, Reason reason) {
  stage_.report_pool(std::move(reason), name_of(state())).from = name_of(from);
}

void PoolGuard::take(const input::Leading& event) {
  stage_.epoch = std::max(stage_.epoch, event.epoch);
  const PoolState from = state();
  blind_.reset();
  if (event.pause) {
    paused_ = event.pause->on;
    paused_until_ = event.pause->until;
  } else {
    stage_.ask(effect::SavePause{paused_, paused_until_});
  }
  if (!led_since_) led_since_ = stage_.now;
  stage_.leads_since = stage_.now;
  say(from, {.code = leading_pool, .values = {event.epoch}});
  if (const auto why = why_held()) say(state(), *why);
  stage_.touch_all();
}

void PoolGuard::take(const input::Blind& event) {
  if (blind_ == event.why) return;
  const PoolState from = state();
  blind_ = event.why;
  say(from, {.code = blind_pool, .detail = event.why});
  stage_.touch_all();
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
  if (surveyed_ || !led_since_) return;
  const bool waited = stage_.now - *led_since_ >= stage_.pool.settings.start_patience;
  if (!waited && !met_all()) return;
  surveyed_ = true;
  if (waited) weigh_silence();
  stage_.touch_all();
}

// False while a VM leaves a host for a target that is not known yet.
bool PoolGuard::met_all() const {
  if (!unmet_.empty()) return false;
  for (const auto& [id, host] : stage_.pool.hosts)
    for (const VmId& watched : host.watched()) {
      const VmEntry& vm = stage_.pool.inventory.at(watched);
      if (vm.on(id).leaves() && !vm.on(id).is_superseded() && !ends_of(vm)) return false;
    }
  return true;
}

// After the pool was blind, hosts first get `host.unreachable_after` to report.
void PoolGuard::weigh_silence() {
  const Settings& settings = stage_.pool.settings;
  const bool early = stage_.now - stage_.leads_since < settings.power.silent_after;
  if (blind_ || early) return;
  const auto silent = hosts_[Presence::missing] + (surveyed_ ? hosts_[Presence::expected] : 0);
  const auto all = silent + hosts_[Presence::awake];
  const std::int64_t limit = settings.guard.silent_share_pct;
  const bool hold = silent >= kLeastSilent && silent * 100 > limit * all;
  if (hold == held_.has_value()) return;
  const PoolState from = state();
  const Reason why{.code = hold ? hosts_silent : hosts_speak, .values = {silent, all, limit}};
  held_ = hold ? std::optional{why} : std::nullopt;
  say(from, why);
  stage_.touch_all();
}

}  // namespace actors
