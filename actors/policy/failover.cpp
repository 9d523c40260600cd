#include "actors/policy/failover.h"

#include <algorithm>

namespace actors {

namespace {

using Sizes = std::multiset<Kib, std::greater<>>;

class Outage {
 public:
  explicit Outage(ClusterView& cluster) : spares_fail_(cluster.settings().power.failover_hosts) {
    std::vector<const HostView*> used;
    for (const HostView& host : cluster.hosts())
      if (host.usable && host.vms > 0) used.push_back(&host);
    std::ranges::stable_sort(used, std::ranges::greater{}, &HostView::memory);
    for (const HostView* host : used) {
      if (spares_fail_ == 0) {
        free_.push_back(host->max.memory - host->memory);
        continue;
      }
      --spares_fail_;
      for (const VmView* vm : cluster.vms_on(*host))
        homeless_.insert(vm->full_memory);  // a guest boots without its balloon
    }
  }

  /// How many of the largest `others` must join `chosen`, so that the VMs of the failed hosts fit.
  std::size_t more_spares(Sizes chosen, const Sizes& others) const {
    const std::size_t before = chosen.size();
    const Kib largest = std::max(chosen.empty() ? Kib{} : *chosen.begin(),
                                 others.empty() ? Kib{} : *others.begin());
    for (auto next = others.begin(); next != others.end() && !fits(chosen, largest); ++next)
      chosen.insert(*next);
    return chosen.size() - before;
  }

  /// True if each VM of the failed hosts fits, with these spares.
  bool is_survived_with(const Sizes& spares) const {
    return homeless_.empty() || fits(spares, *homeless_.begin());
  }

 private:
  // A VM that is too large for any spare counts as the largest, so that it does not wake all hosts.
  bool fits(const Sizes& spares, Kib largest) const {
    std::vector<Kib> free = free_;
    free.insert(
        free.end(),
        std::next(spares.begin(), std::clamp<std::int64_t>(spares_fail_, 0, std::ssize(spares))),
        spares.end());
    return std::ranges::all_of(homeless_, [&](Kib vm) {
      const auto gap =
          std::ranges::find_if(free, [&](Kib left) { return std::min(vm, largest) <= left; });
      if (gap != free.end()) *gap -= vm;
      return gap != free.end();
    });
  }

  std::int64_t spares_fail_;  ///< the failures that are left after all hosts with VMs have failed
  Sizes homeless_;
  std::vector<Kib> free_;
};

}  // namespace

std::vector<const HostView*> failover_spares(ClusterView& cluster,
                                             std::vector<const HostView*> candidates) {
  const Outage outage{cluster};
  Sizes chosen, others;
  for (const HostView* host : candidates)
    others.insert(host->max.memory);
  std::size_t missing = outage.more_spares(chosen, others);
  Kib too_small{-1};
  std::erase_if(candidates, [&](const HostView* host) {
    const Kib size = host->max.memory;
    if (missing == 0 || size <= too_small) return true;
    chosen.insert(others.extract(size));
    const bool helps = outage.more_spares(chosen, others) < missing;
    if (helps) {
      --missing;
    } else {
      too_small = size;
      others.insert(chosen.extract(size));
    }
    return !helps;
  });
  return candidates;
}

std::int64_t hosts_needed(ClusterView& cluster) {
  Sizes empty;
  std::int64_t used = 0;
  for (const HostView& host : cluster.hosts()) {
    if (host.usable && host.vms > 0) ++used;
    if (host.usable && host.vms == 0) empty.insert(host.max.memory);
  }
  return used + static_cast<std::int64_t>(Outage{cluster}.more_spares({}, empty));
}

bool lacks_spare(reactor::Instant now, const Pool& pool) {
  if (pool.settings.power.failover_hosts == 0) return false;
  ClusterView cluster{now, pool};
  Sizes empty;
  for (const HostView& host : cluster.hosts())
    if (host.usable && host.vms == 0) empty.insert(host.max.memory);
  return !Outage{cluster}.is_survived_with(empty);
}

}  // namespace actors
