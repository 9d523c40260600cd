#include "actors/policy/move_budget.h"

namespace actors {

using reactor::Instant;

namespace {

constexpr Duration kHour{3'600'000};

}  // namespace

void MoveBudget::begun(Instant now, const FlappingSettings& settings) {
  if (settings.max_per_hour > 0) moves_.push_back(now);
}

// Counts decided migrations, too, because they will start.
std::optional<Reason> MoveBudget::spent(Instant now, const Pool& pool) {
  const std::int64_t limit = pool.settings.flapping.max_per_hour;
  std::erase_if(moves_, [&](Instant begun) { return limit == 0 || now - begun >= kHour; });
  const std::size_t all = moves_.size() + pool.waiting().size() + pool.in_admission_queues();
  if (limit == 0 || all < static_cast<std::size_t>(limit)) return std::nullopt;
  Reason out{.code = ReasonCode::budget_spent, .values = {limit}};
  if (!moves_.empty()) out.clears_at = moves_.front() + kHour;
  return out;
}

// A host can keep its migrations from ending, as source or as target. So it gets at most about 3/4
// of the slots. Two hosts get about half, so that one cannot use up the share of the other.
bool has_free_slot(const Pool& pool, const VmActor& vm) {
  const auto holds_slot = [&](const VmId& id) {
    return pool.vms.at(id).actor.slot() == Slot::held;
  };
  const Host& source = pool.hosts.at(vm.host());
  if (const auto max = source.limits.max_outgoing;
      max && std::ranges::count_if(source.use.leaving, holds_slot) >= *max)
    return false;
  constexpr std::int64_t kMin = 8;
  const std::int64_t usual = std::max(std::ssize(pool.in_order()) / 2, kMin);
  const auto free = pool.settings.migration.max_parallel.value_or(usual) - pool.slots(Slot::held);
  const auto has_share = [&](const HostId& host, const HostId& peer) {
    const Occupancy& use = pool.hosts.at(host).use;
    std::int64_t of_host = 0, of_both = 0;
    for (const std::set<VmId>* vms : {&use.leaving, &use.coming})
      for (const VmId& id : *vms)
        if (const VmActor& other = pool.vms.at(id).actor; other.slot() == Slot::held) {
          ++of_host;
          if (other.host() == peer || other.target() == peer) ++of_both;
        }
    return std::max(of_host / 3, of_both - 1) < free;
  };
  return free > 0 && has_share(vm.host(), vm.target()) && has_share(vm.target(), vm.host());
}

}  // namespace actors
