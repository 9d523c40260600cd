#include "actors/policy/failover.h"

#include <algorithm>

namespace actors {

namespace {

using Sizes = std::multiset<Kib, std::greater<>>;

using HostViews = std::vector<const HostView*>;

Sizes sizes_of(const HostViews& hosts) {
  Sizes out;
  for (const HostView* host : hosts)
    out.insert(host->max.memory);
  return out;
}

HostViews empty_hosts(ClusterView& cluster) {
  HostViews out;
  for (const HostView& host : cluster.hosts())
    if (host.usable && host.vms == 0) out.push_back(&host);
  return out;
}

/// The failure of the fullest hosts. The few VMs with a binding get their hosts first, from the
/// ledgers. For all other VMs, only the size of a spare counts.
class Outage {
 public:
  Outage(ClusterView& cluster, HostViews candidates)
      : spares_fail_(cluster.settings().power.failover_hosts), candidates_(std::move(candidates)) {
    HostViews used;
    for (const HostView& host : cluster.hosts())
      if (host.usable && host.vms > 0) used.push_back(&host);
    std::ranges::stable_sort(used, std::ranges::greater{}, &HostView::memory);
    std::vector<MemoryLedger> survivors;
    VmViews bound;
    for (const HostView* host : used) {
      if (spares_fail_ == 0) {
        survivors.push_back(host->ledger());
        continue;
      }
      --spares_fail_;
      for (VmView* vm : cluster.vms_on(*host)) {
        if (vm->bindings.empty())
          homeless_.insert(vm->memory);
        else
          bound.push_back(vm);
      }
    }
    for (const VmView* vm : bound)
      place_bound(*vm, survivors);
    for (const MemoryLedger& ledger : survivors)
      free_.push_back(ledger.free());
  }

  /// The spares that VMs with a binding need, and the other candidates.
  const HostViews& required() const { return required_; }
  const HostViews& candidates() const { return candidates_; }

  /// How many of the largest `others` must join `chosen`, so that the VMs of the failed hosts fit.
  std::size_t more_spares(Sizes chosen, const Sizes& others) const {
    const std::size_t before = chosen.size();
    const Kib largest = std::max(chosen.empty() ? Kib{} : *chosen.begin(),
                                 others.empty() ? Kib{} : *others.begin());
    for (auto next = others.begin(); next != others.end() && !fits(chosen, largest); ++next)
      chosen.insert(*next);
    return chosen.size() - before;
  }

  /// True if each VM of the failed hosts fits, with all candidates.
  bool is_survived() const {
    if (loses_bound_vm_) return false;
    return homeless_.empty() || fits(sizes_of(candidates_), *homeless_.begin());
  }

 private:
  void place_bound(const VmView& vm, std::vector<MemoryLedger>& survivors) {
    const auto has_room = [&](const MemoryLedger& ledger) {
      return ledger.fits(vm.memory, vm.bindings);
    };
    if (std::ranges::none_of(survivors, has_room)) {
      const auto spare = std::ranges::find_if(candidates_, has_room, &HostView::ledger);
      if (spare == candidates_.end()) {
        loses_bound_vm_ = true;
        return;
      }
      survivors.push_back((*spare)->ledger());
      required_.push_back(*spare);
      candidates_.erase(spare);
    }
    std::ranges::find_if(survivors, has_room)->book(vm.memory, vm.bindings);
  }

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
  HostViews candidates_, required_;
  bool loses_bound_vm_ = false;
};

}  // namespace

std::vector<const HostView*> failover_spares(ClusterView& cluster,
                                             std::vector<const HostView*> candidates) {
  const Outage outage{cluster, candidates};
  Sizes chosen, others = sizes_of(outage.candidates());
  std::size_t missing = outage.more_spares(chosen, others);
  Kib too_small{-1};
  std::erase_if(candidates, [&](const HostView* host) {
    if (std::ranges::count(outage.required(), host) > 0) return false;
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
  const auto has_vms = [](const HostView& host) { return host.usable && host.vms > 0; };
  const Outage outage{cluster, empty_hosts(cluster)};
  const std::size_t spares =
      outage.required().size() + outage.more_spares({}, sizes_of(outage.candidates()));
  return std::ranges::count_if(cluster.hosts(), has_vms) + static_cast<std::int64_t>(spares);
}

bool lacks_spare(reactor::Instant now, const Pool& pool) {
  if (pool.settings.power.failover_hosts == 0) return false;
  ClusterView cluster{now, pool};
  return !Outage{cluster, empty_hosts(cluster)}.is_survived();
}

}  // namespace actors
