#include "actors/policy/places.h"

#include <algorithm>

#include "actors/pool/doubt.h"

namespace actors {

std::optional<int> wait_for(const Host& host) {
  constexpr std::array kStepsS{15, 30, 60, 120, 180, 240, 360};
  const HostActor& actor = host.actor;
  const HostState state = actor.state();
  if (actor.in_maintenance() || actor.quarantined_until() || !is_usable(state)) return std::nullopt;
  if (state == HostState::awake) return 0;
  auto step = std::ranges::upper_bound(kStepsS, actor.ready_in().count() / 1'000) - kStepsS.begin();
  if (state != HostState::waking && !actor.record().is_reliable()) step += std::ssize(kStepsS) + 1;
  const int within = state == HostState::waking ? 1 : state == HostState::asleep ? 2 : 3;
  return static_cast<int>(step) * 3 + within;
}

std::optional<Reason> why_not(const Pool& pool, const Host& target, const VmId& vm,
                              Partners partners, const Planned& planned) {
  const HostId& there = target.name();
  const Vm& known = pool.vms.at(vm);
  if (there == known.actor.host() || !target.position || !target.actor.info() || !wait_for(target))
    return Reason{.code = ReasonCode::host_unusable, .about = there.text};
  if (auto misfit = target.admission.misfit(target.terms.admission, pool.need_of(vm)))
    return misfit;
  if (auto stays = why_must_stay(pool, vm)) return stays;
  if (auto doubt = why_in_doubt(pool, there)) return doubt;
  if (auto rule = rule_against(pool, vm, target, partners, planned))
    return Reason{.code = ReasonCode::forbidden, .about = there.text, .detail = *std::move(rule)};
  if (const auto obstacle = pool.obstacle(target, vm)) return cannot_take(there, *obstacle);
  const Rejection* rejection = target.actor.rejections().against(vm, known.attachments.backends);
  if (!rejection) return std::nullopt;
  return Reason{.code = ReasonCode::target_rejected, .about = there.text, .detail = rejection->why};
}

std::set<VmId> leaving(const Pool& pool, const Scope& scope, VmState state) {
  std::set<VmId> out;
  for (const Host* host : scope.hosts)
    for (const VmId& vm : host->use.leaving)
      if (pool.in_state(state).contains(vm)) out.insert(vm);
  return out;
}

std::vector<Proposal> needless_moves(const Pool& pool, const Scope& scope, std::int64_t limit_pct) {
  std::vector<Proposal> out;
  for (const VmId& id : leaving(pool, scope, VmState::waiting)) {
    const VmActor& vm = pool.vms.at(id).actor;
    const auto to = pool.hosts.find(vm.target());
    const bool ready = to != pool.hosts.end() && to->second.actor.state() == HostState::awake;
    if (vm.motive() != Motive::overload || (ready && vm.slot() != Slot::awaited)) continue;
    const Host& source = pool.hosts.at(vm.host());
    const auto pct = pool.load_pct(source);
    if (pct && *pct < limit_pct && !pool.short_of_memory(source))
      out.emplace_back(Stay{
          id,
          {.code = ReasonCode::load_fell, .values = {*pct, limit_pct}, .about = vm.host().text}});
  }
  return out;
}

// Costs are counted in seconds of an idle host. To copy 1 GiB takes about 4 s of a core, or 40 to
// 200 J. To fall asleep takes about as long as to wake.
reactor::Instant drain_pays_at(const Pool& pool, const Host& host) {
  constexpr Duration kEachGib{1'000};
  constexpr std::int64_t kGib = 1 << 20;
  reactor::Instant last_came{};
  for (const VmId& vm : host.use.sorted)
    last_came = std::max(last_came, pool.vms.at(vm).actor.free_at() - host.terms.stay.hold);
  return last_came + kEachGib * (host.use.memory.count / kGib) + 2 * host.actor.profile().up_takes;
}

AdmissionLimits admission_limits(const Pool& pool, const Host& host) {
  const Settings& settings = pool.settings;
  const Kib ram = host.actor.info() ? host.actor.info()->memory : Kib{};
  return {.tickets = settings.tickets,
          .queue_limit = 1'000,
          .most = {Mcores{pool.capacity(host).count * settings.admission_max_cpu_pct / 100},
                   Kib{std::max(ram.count - settings.memory_reserve.count, std::int64_t{0})}},
          .ticket_timeout = settings.ticket_timeout};
}

}  // namespace actors
