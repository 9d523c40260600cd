#include "actors/policy/pack.h"

#include <algorithm>

#include "actors/base/text.h"
#include "actors/policy/consolidation.h"
#include "actors/policy/memory_moves.h"
#include "actors/policy/reserve.h"
#include "actors/pool/blockers.h"

namespace actors {

using reactor::Instant;

namespace {

bool has_high_average(const Pool& pool, const Host& host) {
  return pool.load_pct(host).value_or(0) >= pool.settings.pack_overload_average_pct;
}

// vCPUs also wait on a host that is not full, by chance or for their quota. A VM that is alone on
// its host would need as much elsewhere, unless it has to wait for CPU.
bool is_overloaded(const Pool& pool, const Host& host) {
  const std::int64_t all = pool.capacity(host).count;
  const bool busy = host.load.latest().count * 100 >= all * pool.settings.pack_overload_now_pct &&
                    (host.load.latest_wait().count * 100 >= all * tuning::kWaitPct ||
                     has_high_average(pool, host));
  return busy && host.position && host.actor.state() == HostState::awake &&
         (host.use.residents.size() > 1 ||
          host.load.demand().lack.count * 100 > all * tuning::kLoneVmLackPct);
}

Reason figures(ReasonCode code, const Pool& pool, const Host& host) {
  return {.code = code,
          .values = {pool.load_pct(host).value_or(0), pool.settings.window.count(),
                     pool.settings.pack_overload_average_pct},
          .about = host.name().text};
}

Reason why_it_leaves(const Pool& pool, const Host& host, const VmId& vm) {
  Reason why =
      has_high_average(pool, host)
          ? figures(ReasonCode::host_overloaded, pool, host)
          : Reason{ReasonCode::vcpus_wait, {host.load.latest_wait().count}, host.name().text};
  why.values.push_back(host.load.latest(vm).count);
  return why;
}

Reason why_none_left(ClusterView& cluster, const HostView& host) {
  constexpr Mcores kIdle{20};
  const Pool& pool = cluster.pool();
  VmViews vms = cluster.vms_on(host);
  std::erase_if(vms, [&](const VmView* vm) { return vm->cpu.now <= kIdle; });
  if (host.vms == 1 && vms.size() == 1 && vms.front()->movable)
    return figures(ReasonCode::vm_fills_host, pool, *host.host);
  if (std::ranges::any_of(vms, &VmView::movable))
    return figures(ReasonCode::no_host_free, pool, *host.host);
  for (const VmView* vm : vms)
    if (auto why = why_source_keeps(pool, vm->id)) return *std::move(why);
  return figures(ReasonCode::no_vm_may_leave, pool, *host.host);
}

bool is_too_full(ClusterView& cluster, const HostView& host) {
  return host.cpu.now.count * 100 >= host.capacity.count * cluster.settings().pack_overload_now_pct;
}

bool waits_for_a_boot(const VmViews& vms) {
  return std::ranges::any_of(vms, [&](const VmView* vm) {
    return !vm->host->awake && vm->host->host->actor.ready_in() >= kSlowWake;
  });
}

// An overload is expected to last as long again as it has so far. The more of the host's CPU is
// lacking, the sooner it gets the full horizon.
Duration horizon_of(const HostView& host, Duration age) {
  const Mcores wait = std::min(host.host->load.latest_wait(), host.capacity);
  const Duration by_size =
      tuning::kPeakHorizon * wait.count / std::max<std::int64_t>(host.capacity.count, 1);
  return std::clamp(std::max(age, by_size), tuning::kShortestOverload, tuning::kPeakHorizon);
}

// The longest time in which a move has to pay. It is shorter if the peaks of these VMs were short,
// unless this one has lasted longer already.
Duration longest_horizon(ClusterView& cluster, const HostView& host, Duration age) {
  const Mcores limit = host.capacity * cluster.settings().pack_overload_now_pct / 100;
  const auto usual = usual_peak_length(cluster.series(host), limit);
  if (!usual) return tuning::kPeakHorizon;
  return std::clamp(std::max(age, *usual * tuning::kUsualPeakPct / 100), tuning::kShortestOverload,
                    tuning::kPeakHorizon);
}

// A wrong forecast must not keep a host overloaded, nor make it wait for a boot. So the search is
// repeated without the history if it has found no place, or only a slow one. An overload that has
// just begun may be over in seconds, so it gets no boot.
void shed(ClusterView& cluster, HostView& host, Duration horizon, const Packer::Why& why) {
  const std::size_t before = cluster.steps();
  const VmViews vms = cluster.vms_on(host);
  Packer{cluster, Shortage::both}.relieve(host, Motive::overload, horizon, why);
  if (!waits_for_a_boot(vms)) return;
  cluster.undo(before);
  Packer{cluster, Shortage::present}.relieve_at_once(host, horizon, why);
  if (has_high_average(cluster.pool(), *host.host))
    Packer{cluster, Shortage::both}.relieve(host, Motive::overload, horizon, why);
}

// A few moves that end the overload are made at once. More must pay in the time that the overload
// is likely to last, or a short peak of one large VM would send all small ones away.
void end_overload(ClusterView& cluster, HostView& host, Duration age, const Packer::Why& why) {
  const std::size_t before = cluster.steps();
  const Duration longest = longest_horizon(cluster, host, age);
  shed(cluster, host, longest, why);
  const Duration horizon = std::min(horizon_of(host, age), longest);
  const std::size_t moves = cluster.steps() - before;
  const bool few_suffice = moves <= tuning::kMovesAtOnce && !is_too_full(cluster, host);
  if (moves == 0 || few_suffice || horizon == longest) return;
  cluster.undo(before);
  shed(cluster, host, horizon, why);
}

// Makes moves that pay only after hours, unless the overload may still be a short peak. Returns why
// no VM leaves.
std::optional<Reason> last_resort(ClusterView& cluster, HostView& host, Duration age,
                                  const Packer::Why& why) {
  const std::size_t before = cluster.steps();
  const VmViews vms = cluster.vms_on(host);
  Packer{cluster, Shortage::present}.relieve(host, Motive::overload, tuning::kLastResortHorizon,
                                             why);
  if (cluster.steps() == before) return why_none_left(cluster, host);
  const Duration wait = tuning::kShortPeak * (waits_for_a_boot(vms) ? 2 : 1);
  if (age >= wait) return std::nullopt;
  cluster.undo(before);
  return Reason{ReasonCode::peak_may_pass, {wait.count()}};
}

// The VMs of a drain may hold all tickets of a host for minutes. So those that have not begun give
// up their tickets and their room, if an overload needs them. A later review drains again.
std::vector<Stay> give_way(ClusterView& cluster, const std::vector<Move>& moves) {
  const Pool& pool = cluster.pool();
  std::vector<Stay> out;
  for (const VmState state : {VmState::pending, VmState::waiting})
    for (const VmId& id : pool.in_state(state)) {
      const VmActor& vm = pool.vms.at(id).actor;
      const auto urgent = std::ranges::find_if(moves, [&](const Move& move) {
        return move.motive == Motive::overload && move.to == vm.target();
      });
      if (vm.motive() == Motive::drain && vm.slot() != Slot::held && urgent != moves.end() &&
          cluster.find(pool.hosts.at(urgent->to))->free_tickets < 0)
        out.push_back({id,
                       {.code = ReasonCode::gives_ticket_up,
                        .about = urgent->to.text,
                        .detail = as_name(pool.name_of_vm(urgent->vm))}});
    }
  return out;
}

// The plan counts the VMs of a drain as gone, although they may wait for their link for minutes.
void end_drains_of_overloaded(const ClusterView& cluster, std::vector<Stay>& stays) {
  const Pool& pool = cluster.pool();
  for (const VmId& id : queued_to_leave(cluster))
    if (const VmActor& vm = pool.vms.at(id).actor;
        vm.motive() == Motive::drain && is_overloaded(pool, pool.hosts.at(vm.host())))
      stays.push_back({id, {.code = ReasonCode::drain_overloaded, .about = vm.host().text}});
}

// After a restart, the hosts learn what the saved histories expect only at the end of a slot.
bool waits_for_history(const ClusterView& cluster, Instant began) {
  return cluster.now() - began < kSlot + cluster.settings().window &&
         std::ranges::any_of(
             cluster.pool().history.vms, [](const auto& vm) { return vm.second.length() > 3; });
}

// Moves VMs away before a peak that is likely. A saturated host is left to the rules for overloads,
// which call off their moves when the load falls.
void rebalance(ClusterView& cluster) {
  std::optional<Packer> packer;
  for (HostView& host : cluster.hosts()) {
    if (!host.awake || host.vms == 0 || host.cpu.lack > Mcores{} || is_too_full(cluster, host))
      continue;
    if (host.cpu.peak + host.cpu.rise <= host.max.cpu) continue;
    if (!packer) packer.emplace(cluster, Shortage::expected);
    if (packer->model().of(host).shortage < host.watts.idle * tuning::kRebalanceAboveIdlePct / 100)
      continue;
    packer->relieve(
        host, Motive::rebalance,
        packer->model().peaks(host).repeat ? tuning::kRepeatedPeakHorizon : tuning::kPeakHorizon,
        [&](const VmView&) {
          return Reason{.code = ReasonCode::peak_expected, .about = host.host->name().text};
        });
  }
}

// Includes the VMs that are about to leave.
bool has_had_a_peak(const ClusterView& cluster, const Host& host) {
  const Pool& pool = cluster.pool();
  Series sum{};
  for (const VmId& vm : host.use.sorted)
    if (const LoadHistory* history = pool.history.find(vm)) history->add_to(sum, pool.history.slot);
  return peaks_of(sum, pool.capacity(host)).ended;
}

// The CPU to wake for saturated hosts, if hosts wake slowly. A host does not count if an earlier
// peak has passed by itself. A host that has never woken shows that it is slow while it wakes.
Mcores unknown_need(ClusterView& cluster) {
  Mcores lack;
  bool slow = false;
  for (const HostView& view : cluster.hosts()) {
    const Host& host = *view.host;
    const bool relieved = std::ranges::any_of(host.use.leaving, [&](const VmId& vm) {
      return cluster.pool().vms.at(vm).actor.motive() == Motive::overload;
    });
    if (view.awake &&
        (relieved ||
         (is_overloaded(cluster.pool(), host) && has_high_average(cluster.pool(), host))) &&
        !has_had_a_peak(cluster, host))
      lack = lack + host.load.demand().lack;
    if (view.usable && host.actor.state() == HostState::waking)
      slow |= host.actor.profile().is_slow() || cluster.now() - host.actor.since() >= kSlowWake;
    else if (view.vms > 0)
      slow |= host.actor.profile().is_slow() && (!view.awake || !host.use.coming.empty());
  }
  return slow ? lack * tuning::kUnknownLackFactor : Mcores{};
}

// With a high `pack.performance`, one empty host stays awake if its boot is slow.
std::set<HostId> warm_spare(ClusterView& cluster) {
  const CostModel model{cluster, Shortage::expected};
  const auto pays = [&](const HostView& host) {
    return host.host->actor.profile().is_slow() && model.spare_pays(host);
  };
  if (std::ranges::none_of(cluster.hosts(), pays)) return {};
  for (const Host* host : spare_hosts(cluster.pool()))
    if (cluster.find(*host)->vms == 0) return {host->name()};
  return {};
}

// `growth`: the CPU that should stay free.
std::set<HostId> wakes_for(ClusterView& cluster, Mcores growth) {
  const Mcores unknown = unknown_need(cluster);
  Mcores free = cluster.free_cpu();
  std::set<HostId> out = warm_spare(cluster);
  if (free >= std::max(growth, unknown)) return out;
  for (const Host* host : spare_hosts(cluster.pool())) {
    const HostView& view = *cluster.find(*host);
    if (view.vms > 0) continue;
    if (free >= unknown &&
        (host->reserve || view.awake ? free : free * 100 / tuning::kGrowthWakePct) >= growth)
      break;
    out.insert(host->name());
    free = free + view.max.cpu;
  }
  return out;
}

}  // namespace

Terms Pack::terms(const Pool& pool, const Host& host) const {
  Terms out = Policy::terms(pool, host);
  out.admission.tickets = pool.settings.tickets.value_or(tuning::kTickets);
  out.takes_turns = true;
  return out;
}

Plan Pack::plan(ClusterView& cluster) {
  Plan plan{.stays = needless_moves(cluster, cluster.settings().pack_overload_average_pct)};
  end_drains_of_overloaded(cluster, plan.stays);
  if (!plan.stays.empty()) return plan;
  for (const Host* host : cluster.scope().hosts) {
    if (is_overloaded(cluster.pool(), *host))
      relieve(cluster, *host, plan);
    else if (!overloads_.empty())
      overloads_.erase(host->name());
  }
  if (cluster.steps() == 0 && cluster.now() < review_at_) return plan;
  if (cluster.steps() == 0) review(cluster, plan);
  plan.moves = cluster.moves();
  plan.stays = give_way(cluster, plan.moves);
  plan.wakes = wakes_for(cluster, headroom_);
  return plan;
}

void Pack::relieve(ClusterView& cluster, const Host& host, Plan& plan) {
  const Pool& pool = cluster.pool();
  Overload& overload = overloads_.try_emplace(host.name(), Overload{cluster.now()}).first->second;
  if (cluster.now() >= overload.retry_at && host.load.measured_for() >= tuning::kMeasureAfterMove) {
    HostView& view = *cluster.find(host);
    const std::size_t before = cluster.steps();
    const Duration age = cluster.now() - overload.since;
    const Packer::Why why = [&](const VmView& vm) { return why_it_leaves(pool, host, vm.id); };
    overload.retry_at = cluster.now() + tuning::kReliefInterval;
    overload.why = why_in_doubt(pool, host.name());
    if (!overload.why && is_too_full(cluster, view)) {
      end_overload(cluster, view, age, why);
      // What a host still lacks is known only when its VMs have left.
      if (cluster.steps() == before && host.use.leaving.empty() && has_high_average(pool, host))
        overload.why = last_resort(cluster, view, age, why);
    }
  }
  if (overload.why) plan.notes.push_back({host.name(), *overload.why});
}

void Pack::review(ClusterView& cluster, Plan& plan) {
  const Instant now = cluster.now();
  if (!began_) began_ = now;
  std::erase_if(overloads_,
                [&](const auto& host) { return !cluster.pool().hosts.contains(host.first); });
  observe_growth(cluster);
  rebalance(cluster);
  review_at_ = now + std::clamp<Duration>((now - *began_) * tuning::kReviewIntervalOfAgePct / 100,
                                          tuning::kMinReviewInterval, tuning::kMaxReviewInterval);
  if (cluster.steps() > 0 || waits_for_history(cluster, *began_)) return;
  Consolidation consolidation{cluster, *began_, headroom_};
  plan.drains = consolidation.run(next_drain_);
  if (cluster.steps() == 0) slow_drains_.review(cluster, *began_, headroom_, plan);
  const bool is_settled = cluster.steps() == 0 && plan.rooms == Rooms{};
  const bool could_end = is_settled && could_end_swapping(cluster);
  roomy_since_ = could_end ? std::optional{roomy_since_.value_or(now)} : std::nullopt;
  if (could_end && now >= *roomy_since_ + tuning::kSpreadMemoryAfter) spread_memory(cluster);
  const auto moves = static_cast<std::int64_t>(cluster.steps());
  review_at_ = moves > 0
                   ? now + std::min(moves * tuning::kSettleTimePerMove, tuning::kMaxSettleTime)
                   : std::clamp(consolidation.due(), now + tuning::kMinReviewInterval, review_at_);
}

// Sets `headroom_` to the load that may come while a host boots. The boot time is that of the
// fastest empty host. The limits refer to a host of median size.
void Pack::observe_growth(ClusterView& cluster) {
  if (cluster.now() - *began_ < tuning::kGrowthWarmUp) return;
  std::optional<std::pair<bool, Duration>> fastest;
  std::vector<Mcores> sizes;
  Mcores load;
  bool is_slow = false;
  for (const HostView& host : cluster.hosts()) {
    if (!host.usable) continue;
    const PowerProfile& profile = host.host->actor.profile();
    const std::pair rank{host.vms > 0, profile.up_takes};
    if (profile.may_sleep && (!fastest || rank < *fastest)) {
      fastest = rank;
      is_slow = profile.is_slow();
    }
    if (host.vms > 0) load.count += host.cpu.now.count - host.cpu.lack.count;
    sizes.push_back(host.capacity);
  }
  headroom_ = {};
  if (!is_slow) return;
  growth_.observe(cluster.now(), load, fastest->second);
  const auto usual = sizes.begin() + (std::ssize(sizes) - 1) / 2;
  std::ranges::nth_element(sizes, usual);
  headroom_ = std::clamp(growth_.likely() - *usual * tuning::kFreeGrowthPct / 100, {},
                         *usual * tuning::kMaxGrowthHosts);
}

std::vector<Reason> Pack::explain(ClusterView& cluster, const Host& host) const {
  HostView* view = cluster.find(host);
  if (!view || !view->awake || view->vms == 0) return {};
  const Cost cost = CostModel{cluster, Shortage::expected}.of(*view);
  std::vector<Reason> out{
      {ReasonCode::host_costs, {(view->watts.idle + cost.power).count, cost.shortage.count}}};
  if (view->may_sleep)
    out.push_back(
        Consolidation{cluster, began_.value_or(cluster.now()), headroom_}.appraise(*view));
  return out;
}

std::optional<Reason> Pack::explain(ClusterView& cluster, const VmId& vm, const Host& to) const {
  VmView& view = cluster.vm(vm);
  const HostView* target = cluster.find(to);
  if (!view.host || !target || view.host == target) return std::nullopt;
  const CostModel model{cluster, Shortage::expected};
  const VmViews vms{&view};
  const Cost cost = model.of(*target, vms) - model.of(*target) + model.of(*view.host, vms, -1) -
                    model.of(*view.host);
  const Milliwatts wakes = target->is_in_use() ? Milliwatts{} : CostModel::to_keep_on(*target);
  return Reason{ReasonCode::move_costs,
                {(cost.power + wakes).count, cost.shortage.count, model.migration(view).count}};
}

}  // namespace actors
