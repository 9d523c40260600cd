#include "actors/views/power_status.h"

#include <nlohmann/json.hpp>

#include "actors/base/json.h"

namespace actors {

namespace {

Json wake_method_status(const WakeMethodRecord& method) {
  Json out{{"name", method.name}, {"tried", method.tried}, {"woke", method.woke}};
  if (method.tried > 0) out["reliability_pct"] = method.woke * 100 / method.tried;
  for (const auto& [key, pct] : {std::pair{"p50_ms", 50}, std::pair{"p95_ms", 95}})
    if (const auto took = method.took.percentile(pct)) out[key] = took->count();
  return out;
}

}  // namespace

Json power_status(reactor::Instant now, const Pool& pool, const Host& host) {
  const HostRecord& wakes = host.actor.record();
  Json out{{"may_sleep", host.actor.may_sleep()}};
  if (const std::string duties = host.actor.duties(); !duties.empty()) out["duties"] = duties;
  out["sleep_mode"] = name_of(host.actor.profile().mode);
  if (const auto works = wakes.alarm_works()) out["alarm_works"] = *works;
  out["wake_tested"] = wakes.proven(now, pool.settings.power);
  if (wakes.woke_at()) out["woke_ms_ago"] = (now - *wakes.woke_at()).count();
  out["sleeps"] = wakes.sleeps();
  out["tried"] = wakes.tried();
  out["woke"] = wakes.woken();
  if (const auto pct = wakes.reliability_pct()) out["reliability_pct"] = *pct;
  for (const auto& [key, pct] : {std::pair{"p50_ms", 50}, std::pair{"p95_ms", 95}})
    if (const auto took = wakes.wake_times().percentile(pct)) out[key] = took->count();
  out["reserve"] = host.reserve;
  out["wake_methods"] = Json::array();
  for (const WakeMethodRecord& method : wakes.methods())
    out["wake_methods"].push_back(wake_method_status(method));
  return out;
}

}  // namespace actors
