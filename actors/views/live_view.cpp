#include "actors/views/live_view.h"

#include <nlohmann/json.hpp>

#include "actors/base/json.h"
#include "actors/pool/memory.h"
#include "actors/pool/reachability.h"
#include "actors/views/status.h"

namespace actors {

using reactor::Instant;

namespace {

// Returns [id, name, state, CPU use, maximum memory, CPU wait, target host]. CPU is in milli-cores,
// memory in KiB.
Json vm_view(Instant now, const Pool& pool, const Host& host, const VmId& id) {
  const Vm& vm = pool.vms.at(id);
  return {id.text(),
          vm.name,
          shown_state(now, pool, vm),
          host.load.latest(id).count,
          vm.max_memory.count,
          host.load.cpu_wait(id).count,
          vm.place.target.text};
}

std::string why(Instant now, const Pool& pool, const EnergyAccounts& accounts, const Host& host) {
  if (host.actor.in_maintenance()) return "in maintenance";
  const auto reason = host.actor.left_awake(now, pool.settings.power);
  if (reason) return to_text(*reason);
  const auto meter = accounts.meters().find(host.name().text);
  if (meter != accounts.meters().end() && !meter->second.refused.empty())
    return "its watt meter fails; see nemuri status --meters";
  const std::string duties = host.actor.duties();
  return host.actor.may_sleep() || duties.empty() ? "" : "never sleeps: " + duties;
}

Json host_view(Instant now, const Pool& pool, const EnergyAccounts& accounts, const Host& host) {
  Json out{{"n", host.name().text},
           {"s", name_of(host.actor.state())},
           {"f", (now - host.actor.since()).count()},
           {"c", host.load.latest().count},
           {"m", pool.capacity(host).count},
           {"k", host.actor.info() ? host.actor.info()->memory.count : 0},
           {"u", given_by(pool, host).count},
           {"need", needed_on(pool, host).count},
           {"l", memory_for_vms(pool, host).count},
           {"v", Json::array()}};
  const PowerProfile& profile = host.actor.profile();
  if (profile.powers_off()) out["o"] = profile.up_takes.count();
  if (const auto power = accounts.power_of(host.name())) out["w"] = *power;
  if (!accounts.is_metered(host.name())) out["e"] = true;
  if (std::string text = why(now, pool, accounts, host); !text.empty()) out["y"] = std::move(text);
  for (const VmId& id : host.use.residents)
    out["v"].push_back(vm_view(now, pool, host, id));
  return out;
}

}  // namespace

Json live_view(Instant now, const Reconciler& reconciler, const EnergyAccounts& accounts,
               const ports::Joules& today) {
  const Pool& pool = reconciler.pool();
  const EnergyAccounts::Power& power = accounts.power();
  Json out{
      {"pool", pool.settings.pool},
      {"state", name_of(reconciler.pool_state())},
      {"dry_run", pool.settings.dry_run},
      {"power", {power.now, power.all_awake, power.ideal}},
      {"today", {today.total(), today.all_awake, today.ideal, today.metered_ms, today.covered_ms}},
      {"alerts", Json::array()},
      {"hosts", Json::array()}};
  for (const Alert& alert : reconciler.alerts().open())
    out["alerts"].push_back({{"name", alert.name},
                             {"for_ms", (now - alert.since).count()},
                             {"text", to_text(alert.reason)}});
  if (!reconciler.leads())
    out["why"] = *reconciler.why_not_leading();
  else if (reconciler.why_held())
    out["why"] = to_text(*reconciler.why_held());
  for (const Host* host : pool.in_order())
    out["hosts"].push_back(host_view(now, pool, accounts, *host));
  for (const auto& [id, migration] : pool.migrations)
    if (const auto copy = precopy_status(migration))
      out["copies"][migration.plan().vm.text()] = to_text(*copy);
  return out;
}

}  // namespace actors
