#include "actors/policy/reserve.h"

#include <algorithm>

#include "actors/policy/cloud_limits.h"
#include "actors/policy/cluster_view.h"
#include "actors/policy/failover.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/memory.h"

namespace actors {

using reactor::Instant;

namespace {

constexpr std::size_t kMaxDemands = 1'024;

/// Returns the longest wake time (95th percentile) of any host. If no host has woken yet, returns
/// the time limit for one wake method.
Duration longest_wake(const Pool& pool) {
  Duration longest{};
  for (const Host* host : pool.in_order())
    longest =
        std::max(longest, host->actor.record().wake_times().percentile(95).value_or(Duration{}));
  return longest > Duration{} ? longest : pool.settings.power.wake_method_timeout;
}

// Before a start, nemuri asks all awake hosts for the VM, and each counts as needed until it has
// answered. A reserve stays one meanwhile. Otherwise nemuri would wake another, and the start would
// wait for that host, and then ask all hosts again.
bool is_unused(const Pool& pool, const Host& host) {
  const auto is_only_asked = [&](const VmId& vm) {
    return host.reserve && is_gone(pool.inventory.at(vm).on(host.name()).state);
  };
  return Pool::needed_by(host) == std::ranges::count_if(host.watched(), is_only_asked);
}

// A host that its VMs are leaving is on anyway, so it comes first.
std::set<const Host*> for_failover(Instant now, const Pool& pool,
                                   const std::vector<const Host*>& spares) {
  if (pool.settings.power.failover_hosts == 0) return {};
  ClusterView cluster{now, pool};
  std::vector<const HostView*> candidates;
  for (const HostView& host : cluster.hosts())
    if (host.usable && host.vms == 0 && !is_unused(pool, *host.host)) candidates.push_back(&host);
  for (const Host* host : spares)
    if (const HostView* view = cluster.find(*host); view->usable && view->vms == 0)
      candidates.push_back(view);
  std::set<const Host*> out;
  for (const HostView* view : failover_spares(cluster, std::move(candidates)))
    if (is_unused(pool, *view->host)) out.insert(view->host);
  return out;
}

// Backups may keep all VMs in place. Then a host must be ready when the first one ends.
bool guests_wait_for_memory(const Pool& pool) {
  return pool.settings.reclaim && std::ranges::any_of(pool.in_order(), [&](const Host* host) {
           return host->stuck && host->use.leaving.empty() && is_short_of_memory(pool, *host) &&
                  host->load.pressure() != ports::MemoryPressure::none;
         });
}

// Adds spares until the pool has the minimum of hosts that its schedule demands.
void add_up_to_minimum(const Pool& pool, const std::vector<const Host*>& spares,
                       std::set<const Host*>& chosen) {
  const std::int64_t in_use = std::ranges::count_if(pool.in_order(), [&](const Host* host) {
    return takes_vms(*host) && !is_unused(pool, *host);
  });
  const std::int64_t wanted = minimum_of_hosts(pool) - in_use;
  for (const Host* host : spares)
    if (std::ssize(chosen) < wanted) chosen.insert(host);
}

/// 0: it stays awake anyway. 2: after a wake, it could not sleep again today.
int cost_of_keeping(const HostActor& host) {
  if (host.state() != HostState::awake && host.profile().next_cycle_at) return 2;
  return host.sleeps_if_empty() ? 1 : 0;
}

}  // namespace

void Reserve::demanded(Instant now, const PowerSettings& settings) {
  if (settings.reserve) return demands_.clear();
  std::erase_if(demands_, [&](Instant at) { return now - at >= settings.reserve_window; });
  if (demands_.size() >= kMaxDemands) demands_.erase(demands_.begin());
  demands_.push_back(now);
}

// The largest number of demands within the time that a wake takes.
std::int64_t Reserve::wanted(Instant now, Duration wake_takes,
                             const PowerSettings& settings) const {
  if (settings.reserve) return *settings.reserve;
  std::int64_t max = 0;
  auto last = demands_.begin();
  for (auto first = demands_.begin(); first != demands_.end(); ++first) {
    while (last != demands_.end() && *last - *first < wake_takes)
      ++last;
    if (now - *first < settings.reserve_window) max = std::max(max, std::int64_t{last - first});
  }
  return max;
}

// Prefers awake hosts, so that we never wake one host while another falls asleep.
std::vector<const Host*> spare_hosts(const Pool& pool) {
  const bool rotate = pool.settings.power.rotate;
  using Rank = std::tuple<ReadyRank, int, std::int64_t, std::int64_t, std::size_t>;
  std::vector<std::pair<Rank, const Host*>> ranked;
  ranked.reserve(pool.in_order().size());
  for (const Host* host : pool.in_order())
    if (takes_vms(*host) && is_unused(pool, *host) && host->terms.spare &&
        !host->actor.rejections().why_not_ready())
      ranked.emplace_back(Rank{ready_rank(*host), cost_of_keeping(host->actor), host->watts().idle,
                               rotate ? -host->actor.record().sleeps() : 0, *host->position},
                          host);
  std::ranges::sort(ranked);  // no ties: the position in conf.yaml is unique
  std::vector<const Host*> out(ranked.size());
  std::ranges::transform(ranked, out.begin(), [](const auto& one) { return one.second; });
  return out;
}

std::set<const Host*> Reserve::choose(Instant now, const Pool& pool) const {
  const PowerSettings& power = pool.settings.power;
  std::int64_t max = wanted(now, power.reserve ? Duration{} : longest_wake(pool), power);
  if (max == 0 && guests_wait_for_memory(pool)) max = 1;
  const bool has_other_reasons =
      power.failover_hosts > 0 || !planned_.empty() || pool.settings.manager || keeps_minimum(pool);
  if (max <= 0 && !has_other_reasons) return {};
  const std::vector<const Host*> spares = spare_hosts(pool);
  std::set<const Host*> out = for_failover(now, pool, spares);
  for (const Host* host : spares)
    if (std::ssize(out) < max || planned_.contains(host->name())) out.insert(host);
  if (pool.settings.manager) add_headroom(pool, spares, out);
  if (keeps_minimum(pool)) add_up_to_minimum(pool, spares, out);
  return out;
}

}  // namespace actors
