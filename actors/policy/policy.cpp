#include "actors/policy/policy.h"

#include <algorithm>
#include <array>

#include "actors/policy/pack.h"
#include "actors/policy/paper2011.h"
#include "actors/pool/memory.h"

namespace actors {

namespace {

struct Entry {
  std::string_view name;
  std::unique_ptr<Policy> (*make)();
};

constexpr std::array kPolicies{
    Entry{"pack", []() -> std::unique_ptr<Policy> { return std::make_unique<Pack>(); }},
    Entry{"paper2011", []() -> std::unique_ptr<Policy> { return std::make_unique<Paper2011>(); }}};

}  // namespace

std::unique_ptr<Policy> make_policy(std::string_view name) {
  const auto found = std::ranges::find(kPolicies, name, &Entry::name);
  return found == kPolicies.end() ? nullptr : found->make();
}

std::vector<std::string_view> policy_names() {
  std::vector<std::string_view> names(kPolicies.size());
  std::ranges::transform(kPolicies, names.begin(), &Entry::name);
  return names;
}

Terms Policy::terms(const Pool& pool, const Host& host) const {
  const Settings& settings = pool.settings;
  return {.stay = {.hold = settings.hold_default},
          .admission = {
              .tickets = settings.tickets.value_or(1),
              .queue_limit = 1'000,
              .max = {Mcores{pool.capacity(host).count * settings.admission_max_cpu_pct / 100},
                      memory_for_vms(pool, host)},
              .ticket_timeout = settings.ticket_timeout,
              .layout = layout_for_ledger(pool, host)}};
}

std::vector<VmId> queued_to_leave(const ClusterView& cluster) {
  const Pool& pool = cluster.pool();
  std::vector<VmId> out;
  for (const Host* host : cluster.scope().hosts)
    for (const VmId& id : host->use.leaving) {
      const VmActor& vm = pool.vms.at(id).actor;
      const auto is_ready = [&] {
        const auto to = pool.hosts.find(vm.target());
        return to != pool.hosts.end() && to->second.actor.state() == HostState::awake;
      };
      if (vm.state() == VmState::pending ||
          (vm.state() == VmState::waiting && (vm.slot() == Slot::awaited || !is_ready())))
        out.push_back(id);
    }
  return out;
}

std::vector<Stay> needless_moves(const ClusterView& cluster, std::int64_t limit_pct) {
  const Pool& pool = cluster.pool();
  std::vector<Stay> out;
  for (const VmId& id : queued_to_leave(cluster)) {
    const VmActor& vm = pool.vms.at(id).actor;
    if (vm.motive() != Motive::overload) continue;
    const Host& source = pool.hosts.at(vm.host());
    const auto pct = pool.load_pct(source);
    if (pct && *pct < limit_pct)
      out.push_back(
          {id,
           {.code = ReasonCode::load_fell, .values = {*pct, limit_pct}, .about = vm.host().text}});
  }
  return out;
}

}  // namespace actors
