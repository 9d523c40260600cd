#include "actors/director/pool_guard.h"

#include <algorithm>
#include <utility>

#include "actors/pool/passing.h"

namespace actors {

using enum ReasonCode;

namespace {

constexpr std::int64_t kLeastSilent = 2;  // a single silent host never stops the pool

struct Reporting {
  std::int64_t silent = 0, all = 0;
};

// Hosts that sleep, never reported, or are in maintenance do not count as silent. A host that was
// awake by its last report, but sent nothing since our start, counts after `start_patience`.
bool should_speak(const Host& host, bool had_time) {
  if (host.record.in_maintenance()) return false;
  const bool up = host.hello && host.hello->state == ports::AgentState::up;
  return host.actor.heard_once() || (up && had_time);
}

Reporting heard_in(const Pool& pool, bool had_time) {
  Reporting out;
  for (const auto& [id, host] : pool.hosts) {
    const bool missed = host.actor.state() == HostState::silent && should_speak(host, had_time);
    out.silent += missed ? 1 : 0;
    out.all += missed || host.actor.state() == HostState::awake ? 1 : 0;
  }
  return out;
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
  stage_.say_pool(from, state(), std::move(reason));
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
  recount_ = true;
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

void PoolGuard::said_hello(const HostId& host) {
  const Host* known = stage_.pool.find(host);
  if (known && !known->actor.heard_once()) recount_ = true;
}

// An earlier controller may have started a migration that only one host shows. So wait for all
// hosts, but not for ever. If too many are missing, the pool is held anyway.
void PoolGuard::wait_for_hosts() {
  if (surveyed_ || !led_since_) return;
  const bool waited = stage_.now - *led_since_ >= stage_.pool.settings.start_patience;
  if (!waited && !met_all()) return;
  surveyed_ = true;
  recount_ = true;
  if (waited) weigh_silence();
  stage_.touch_all();
}

bool PoolGuard::seen_all() const {
  return surveyed_ ||
         std::ranges::all_of(stage_.pool.hosts, [](const auto& entry) { return entry.second.met; });
}

bool PoolGuard::met_all() const {
  return std::ranges::all_of(stage_.pool.hosts, [&](const auto& entry) {
    return entry.second.met && !leaves_for_nowhere(stage_.pool, entry.second);
  });
}

// Counts only when a host changed its state. After the pool was blind, hosts first get
// `host.silent_after` to report.
void PoolGuard::weigh_silence() {
  const Settings& settings = stage_.pool.settings;
  const bool early = stage_.now - stage_.leads_since < settings.power.silent_after;
  if (blind_ || early || !std::exchange(recount_, false)) return;
  const auto [silent, all] = heard_in(stage_.pool, surveyed_);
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
