#include "actors/policy/cloud_demand.h"

#include <algorithm>
#include <deque>
#include <set>

namespace actors {

using ports::Allocation;
using ports::Creation;
using reactor::Duration;

namespace {

constexpr std::chrono::days kCreationsKept{30};
constexpr std::size_t kMaxCreations = 10'000;
constexpr std::chrono::minutes kBurstWindow{5};        // a boot, until the cloud uses the host
constexpr std::chrono::minutes kUsersRetryWithin{30};  // after their VM has found no host
constexpr std::int64_t kMaxSpares = 3;                 // for the usual anti-affinity group

bool is_earlier(const Creation& a, const Creation& b) {
  return std::tie(a.at, a.vm) < std::tie(b.at, b.vm);
}

Allocation mean_of(const Allocation& sum, std::int64_t count) {
  const auto each = [&](std::int64_t all) { return (all + count - 1) / count; };
  return {each(sum.vcpus), {each(sum.memory.count)}, each(sum.disk_gib)};
}

}  // namespace

bool CloudDemand::is_new(Duration now, const Creation& creation) const {
  if (now - creation.at > kCreationsKept) return false;
  const auto known = std::ranges::lower_bound(all_, creation, is_earlier);
  if (known == all_.end() || known->vm != creation.vm)
    return all_.size() < kMaxCreations || known != all_.begin();
  return known->size != creation.size || known->failed != creation.failed ||
         (creation.host && known->host != creation.host);
}

void CloudDemand::add(Duration now, const std::vector<Creation>& creations) {
  for (Creation next : creations) {
    auto known = std::ranges::lower_bound(all_, next, is_earlier);
    if (known == all_.end() || known->vm != next.vm) known = all_.insert(known, next);
    if (!next.host) next.host = known->host;
    *known = std::move(next);
  }
  std::erase_if(all_, [&](const Creation& one) { return now - one.at > kCreationsKept; });
  if (all_.size() > kMaxCreations) all_.erase(all_.begin(), all_.end() - kMaxCreations);
}

// The burst is the one with the most memory. It is cut to one host, because a cloud may have been
// filled in one go. A VM that found no host asks for a spare in each zone, because the cloud does
// not say where it would have fitted.
Headroom CloudDemand::headroom(Duration now, std::span<const ports::CloudHost* const> zone) const {
  Headroom out;
  std::set<HostId> hosts;
  for (const ports::CloudHost* host : zone) {
    hosts.insert(host->host);
    if (host->largest_vm.memory > out.largest.memory) out.largest = host->largest_vm;
  }
  std::deque<const Creation*> burst;
  Allocation sum, max;
  for (const Creation& one : all_) {
    if (one.failed && !one.host && now - one.at < kUsersRetryWithin)
      out.spares = std::min(out.spares + 1, kMaxSpares);
    if (!one.host || !hosts.contains(*one.host)) continue;
    sum = sum + burst.emplace_back(&one)->size;
    for (; one.at - burst.front()->at >= kBurstWindow; burst.pop_front())
      sum = sum - burst.front()->size;
    if (sum.memory <= max.memory) continue;
    max = sum;
    out.burst = std::ssize(burst);
    out.each = mean_of(sum, out.burst);
  }
  std::int64_t on_one_host = 0;
  for (const ports::CloudHost* host : zone)
    on_one_host = std::max(on_one_host, out.each.times_in(host->capacity, out.burst));
  out.burst = on_one_host;
  return out;
}

}  // namespace actors
