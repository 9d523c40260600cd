#include "actors/policy/consolidation.h"

#include <algorithm>

#include "actors/base/text.h"
#include "actors/policy/cloud_limits.h"
#include "actors/policy/failover.h"
#include "actors/pool/inhibited.h"

namespace actors {

using reactor::Instant;

namespace {

bool is_quiet(const HostView& view) {
  const Host& host = *view.host;
  return view.awake && view.may_sleep && !host.reserve && !host.use.residents.empty() &&
         host.watched().empty() && host.use.moves == 0 && host.use.coming.empty() &&
         host.use.leaving.empty() && host.admission.newcomers().empty();
}

// 0 if no spares are wanted.
std::int64_t hosts_with_spares(ClusterView& cluster) {
  return cluster.settings().power.failover_hosts > 0 ? hosts_needed(cluster) : 0;
}

// False if the schedule would keep an empty host awake. The moves that empty it would save nothing.
bool fills_minimum(ClusterView& cluster) {
  const std::int64_t minimum = minimum_of_hosts(cluster.pool());
  return minimum == 0 || std::ranges::count_if(cluster.hosts(), &HostView::is_in_use) >= minimum ||
         hosts_with_spares(cluster) >= minimum;
}

bool keeps_a_vm(const Pool& pool, const Host& host) {
  return std::ranges::any_of(host.use.sorted, [&](const VmId& vm) {
    return pool.vms.at(vm).actor.state() == VmState::unmanaged;
  });
}

// The size of a host in what the pool's VMs use more of: memory or CPU.
auto size_by_scarce_resource(std::span<const HostView> hosts) {
  HostView all;
  for (const HostView& host : hosts) {
    if (!host.usable) continue;
    all.max = {all.max.cpu + host.max.cpu, all.max.memory + host.max.memory};
    all.cpu.now += host.cpu.now;
    all.memory += host.memory;
  }
  const std::int64_t fullness = all.fullness();
  all.cpu.now = {};
  return [by_memory = all.fullness() == fullness](const HostView& host) {
    return std::max<std::int64_t>(by_memory ? host.max.memory.count / 1'024 : host.max.cpu.count,
                                  1);
  };
}

bool is_smaller(const HostView& a, const HostView& b) {
  return a.vms + tuning::kSmallerByVms <= b.vms ||
         a.memory <= b.memory * tuning::kSmallerMemoryPct / 100;
}

// True if `a` uses less power than `b` when idle, or for each core, or for its memory.
bool beats(const HostView& a, const HostView& b) {
  const auto less = [](Milliwatts left, Milliwatts right) {
    return left < right * tuning::kEfficientHostPct / 100;
  };
  constexpr std::int64_t kGib = 1 << 20;
  return less(a.watts.idle, b.watts.idle) ||
         less(a.watts.full * (b.capacity.count / 100), b.watts.full * (a.capacity.count / 100)) ||
         less(a.watts.idle * (b.max.memory.count / kGib),
              b.watts.idle * (a.max.memory.count / kGib));
}

}  // namespace

Consolidation::Consolidation(ClusterView& cluster, Instant began, Mcores headroom)
    : cluster_(cluster), packer_(cluster, Shortage::expected), began_(began), headroom_(headroom) {}

Instant Consolidation::last_arrival(const HostView& host) const {
  Instant last{};
  for (const VmId& vm : host.host->use.sorted)
    last = std::max(last, cluster_.pool().vms.at(vm).actor.free_at() - host.host->terms.stay.hold);
  return last;
}

// A host that has just got a VM is likely to be needed again soon. Then the migrations and the wake
// would take longer than its sleep.
Instant Consolidation::pays_at(const HostView& host) const {
  const Instant last = last_arrival(host);
  if (last <= Instant{}) return last;
  const Duration takes = cluster_.pool().speed.time_for(host.memory, *host.host);
  return last + std::max(host.host->terms.stay.hold + tuning::kRequestAfterHold,
                         takes + tuning::kPowerCycleFactor * host.host->actor.profile().up_takes);
}

// The longer a host has been as it is, the longer it is likely to stay so.
Duration Consolidation::horizon(const HostView& host) const {
  const Duration age = cluster_.now() - std::max(last_arrival(host), began_);
  const Duration limit =
      host.slow_vms > 0 ? tuning::kMaxHorizonBonusForDisks : tuning::kMaxHorizonBonus;
  return tuning::kDrainHorizon + std::min(age + cluster_.settings().assumed_quiet, limit);
}

// Ranks the drains by what they are likely to save.
Millijoules Consolidation::promise(const HostView& host) const {
  const Duration takes = cluster_.pool().speed.time_for(host.memory, *host.host) / host.vms;
  const std::int64_t discount_pct =
      std::min<std::int64_t>(host.fullness(), 1'000) * tuning::kFullHostDiscountPct / 1'000;
  return CostModel::to_keep_on(host) * tuning::kDrainHorizon * (100 - discount_pct) / 100 -
         packer_.model().migration(takes) * host.vms;
}

// A quick and generous check, before the search.
bool Consolidation::may_fit_elsewhere(const HostView& host) const {
  std::int64_t cpu = 0, memory = 0;
  for (const HostView* other : packer_.targets()) {
    if (other == &host) continue;
    cpu += other->vms == 0 ? INT32_MAX
                           : std::max<std::int64_t>(other->max.cpu.count - other->cpu.now.count, 0);
    memory += std::max<std::int64_t>(other->max.memory.count - other->memory.count, 0);
  }
  return cpu >= host.cpu.now.count * tuning::kMinRoomCpuPct / 100 &&
         memory >= host.memory.count * tuning::kMinRoomMemoryPct / 100;
}

bool Consolidation::keeps_spares(std::int64_t max_hosts) const {
  return hosts_with_spares(cluster_) <= std::max<std::int64_t>(max_hosts, 0) &&
         (headroom_ == Mcores{} || cluster_.free_cpu() >= headroom_) && fills_minimum(cluster_);
}

Reason Consolidation::sum(ReasonCode code, const Packer::Mark& since) const {
  const Cost cost = packer_.since(since);
  const auto moves = std::ssize(cluster_.planned().targets) - since.moved;
  return {code, {-cost.power.count, cost.shortage.count, moves, cost.migrations.count}};
}

// A host is not emptied if it would then stay awake as a spare.
bool Consolidation::drain(HostView& host) {
  if (!may_fit_elsewhere(host)) return false;
  const std::int64_t needed = hosts_with_spares(cluster_);
  const Packer::Mark before = packer_.mark();
  if (!packer_.drain(host, horizon(host))) return false;
  if (!keeps_spares(needed - 1) || !leaves_headroom(cluster_, *host.host))
    return packer_.undo(before), false;
  drains_.push_back({host.host->name(), sum(ReasonCode::drain_planned, before)});
  return true;
}

// Small hosts may together be the spare for a large one. A large spare pays only if several sleep.
void Consolidation::drain_several() {
  const std::int64_t needed = hosts_with_spares(cluster_);
  const Packer::Mark before = packer_.mark();
  std::vector<HostView*> smallest = candidates_;
  std::ranges::stable_sort(smallest, {}, [](const HostView* host) { return host->max.memory; });
  std::vector<Note> drains;
  for (HostView* host : smallest) {
    const Packer::Mark own = packer_.mark();
    if (std::ssize(drains) > cluster_.settings().power.failover_hosts ||
        !may_fit_elsewhere(*host) || !packer_.drain(*host, horizon(*host)) ||
        !leaves_headroom(cluster_, *host->host))
      break;
    drains.push_back({host->host->name(), sum(ReasonCode::drain_planned, own)});
    if (keeps_spares(needed - 1)) return drains_.swap(drains);
  }
  packer_.undo(before);
}

void Consolidation::replace_by(HostView& spare) {
  const std::int64_t needed = hosts_with_spares(cluster_);
  const Packer::Mark before = packer_.mark();
  packer_.open(spare);
  Duration shortest = Duration::max();
  std::size_t failures = 0;
  std::vector<Note> drains;
  for (HostView* host : candidates_) {
    if (host->vms == 0 || !beats(spare, *host) || !may_fit_elsewhere(*host)) continue;
    const Packer::Mark own = packer_.mark();
    if (packer_.drain(*host, horizon(*host))) {
      shortest = std::min(shortest, horizon(*host));
      drains.push_back({host->host->name(), sum(ReasonCode::drain_planned, own)});
    } else if (++failures == tuning::kDrainsTried) {
      break;
    }
  }
  const Millijoules wake =
      spare.watts.idle * (tuning::kPowerCycleFactor * spare.host->actor.ready_in());
  if (spare.vms == 0 || packer_.since(before).over(shortest) + wake >= Millijoules{} ||
      !keeps_spares(needed) || !leaves_headroom(cluster_, *spare.host))
    return packer_.undo(before);
  drains_.insert(drains_.end(), drains.begin(), drains.end());
}

// A host that sleeps takes its room with it. So the saving counts for each unit of that room, or
// the small hosts would stay on.
//
// A host with few VMs may only wait for the end of a hold. It takes no VMs meanwhile, because its
// own drain will be cheaper.
std::vector<Note> Consolidation::run(std::int64_t& turn) {
  std::vector<std::pair<Millijoules, HostView*>> ranked, waiting;
  const auto size = size_by_scarce_resource(cluster_.hosts());
  for (HostView& host : cluster_.hosts()) {
    if (!host.may_sleep || host.vms == 0 || !host.usable) continue;
    const Instant at = is_quiet(host) ? pays_at(host) : cluster_.now() + tuning::kBusyHostInterval;
    (at > cluster_.now() ? waiting : ranked)
        .emplace_back(-promise(host) * 1'000 / size(host), &host);
    if (at > cluster_.now() && may_fit_elsewhere(host)) due_ = std::min(due_, at);
  }
  std::ranges::sort(ranked);
  if (ranked.empty()) return {};
  for (const auto& [rank, host] : waiting)
    if (rank < ranked.front().first && is_smaller(*host, *ranked.front().second) &&
        !keeps_a_vm(cluster_.pool(), *host->host))
      packer_.close(*host);
  for (const auto& [rank, host] : ranked)
    candidates_.push_back(host);

  const std::size_t max =
      std::max<std::size_t>(candidates_.size() * tuning::kMaxDrainsPct / 100, tuning::kMaxDrains);
  auto next = candidates_.begin();
  for (std::size_t failures = 0;
       next != candidates_.end() && failures < tuning::kDrainsTried * (1 + drains_.size()) &&
       drains_.size() < max;
       ++next)
    if (!drain(**next)) ++failures;
  const auto rest = static_cast<std::size_t>(candidates_.end() - next);
  for (std::size_t tries = 0; tries < std::min(rest, tuning::kDrainsTried); ++tries)
    drain(*next[++turn % static_cast<std::int64_t>(rest)]);
  if (drains_.empty() && cluster_.settings().power.failover_hosts > 0) drain_several();
  // A spare would be on for hours beside the hosts that it replaces slowly.
  if (cluster_.counting() == Counting::reservations) return std::move(drains_);
  for (HostView* spare : packer_.spare_kinds())
    if (std::ranges::any_of(candidates_,
                            [&](const HostView* host) { return beats(*spare, *host); }) &&
        !spare->refused_sleep && spare->host->actor.record().is_reliable())
      replace_by(*spare);
  return std::move(drains_);
}

std::vector<Note> Consolidation::resume(const std::vector<HostView*>& hosts) {
  for (const HostView* host : hosts)
    packer_.close(*host);
  for (HostView* host : hosts)
    drain(*host);
  return std::move(drains_);
}

Reason Consolidation::appraise(HostView& host) {
  if (const Instant at = pays_at(host); at > cluster_.now())
    return {.code = ReasonCode::drain_too_early, .clears_at = at};
  for (const VmView* vm : cluster_.vms_on(host))
    if (const Transfer& transfer = cluster_.transfer(*vm); !transfer.arrives(Motive::drain))
      return {ReasonCode::drain_too_slow,
              {transfer.dirty_s.count, transfer.link_s.count},
              {},
              as_name(vm->vm->name)};
  const Packer::Mark before = packer_.mark();
  if (!packer_.drain(host, std::nullopt)) return {ReasonCode::drain_impossible};
  Reason out = sum(ReasonCode::drain_costs, before);
  packer_.undo(before);
  return out;
}

}  // namespace actors
