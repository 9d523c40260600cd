#include "drivers/openstack/creations.h"

#include <deque>

namespace drivers::openstack {

using actors::ports::Allocation;
using actors::ports::Headroom;
using std::chrono::seconds;
using namespace std::chrono_literals;

namespace {

constexpr seconds kRemembered = 30 * 24h;
constexpr seconds kBootTakes = 5min;     // of a rack server, until Nova uses it
constexpr seconds kRetryWithin = 30min;  // after "No valid host"
constexpr std::int64_t kMaxSpares = 3;   // for the usual anti-affinity group
constexpr std::size_t kMaxCreations = 100'000;

Allocation mean_of(const Allocation& sum, std::int64_t count) {
  const auto share = [&](std::int64_t all) { return (all + count - 1) / count; };
  return {share(sum.vcpus), {share(sum.memory.count)}, share(sum.disk_gib)};
}

}  // namespace

void Creations::note(const actors::VmId& id, seconds created, const Allocation& size,
                     const std::string& host, bool failed) {
  Creation& known = all_[{created, id}];
  known = {size, host.empty() ? known.host : host, failed};
}

void Creations::forget_old(seconds now) {
  while (all_.size() > kMaxCreations ||
         (!all_.empty() && now - all_.begin()->first.first > kRemembered))
    all_.erase(all_.begin());
}

// The burst is the one with the most memory. It is cut to one host, because a cloud may have been
// filled in one go. A server that found no host asks for a spare in each zone, because Nova does
// not say where it would have fitted.
Headroom Creations::headroom(seconds now,
                             const std::map<std::string, Allocation>& capacities) const {
  Headroom out;
  std::deque<std::pair<seconds, Allocation>> burst;
  Allocation sum, max;
  for (const auto& [key, one] : all_) {
    const seconds at = key.first;
    if (one.failed && one.host.empty() && now - at < kRetryWithin)
      out.spares = std::min(out.spares + 1, kMaxSpares);
    if (!capacities.contains(one.host)) continue;
    sum = sum + burst.emplace_back(at, one.size).second;
    for (; at - burst.front().first >= kBootTakes; burst.pop_front())
      sum = sum - burst.front().second;
    if (sum.memory <= max.memory) continue;
    max = sum;
    out.burst = std::ssize(burst);
    out.each = mean_of(sum, out.burst);
  }
  std::int64_t on_one_host = 0;
  for (const auto& [host, capacity] : capacities)
    on_one_host = std::max(on_one_host, out.each.times_in(capacity, out.burst));
  out.burst = on_one_host;
  return out;
}

}  // namespace drivers::openstack
