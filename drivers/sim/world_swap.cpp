// The swap of hosts: what agents and Linux move there, and how long guests wait for it.
#include <algorithm>
#include <utility>

#include "drivers/sim/world.h"

namespace drivers::sim {

namespace {

constexpr Duration kChurnEvery{60'000};
constexpr std::int64_t kSlowDisk = 50;  // about a rotating disk
// The share of the pages that go to swap although the guest uses them: if an agent takes memory
// slowly, and if Linux must find it at once.
constexpr std::int64_t kWrongByAgentPct = 6, kWrongInHastePct = 35;
constexpr std::int64_t kWrittenPct = 140;  // Linux 6.1 also writes pages that then stay in RAM

}  // namespace

void HourlyStalls::add(Duration now, Duration waited) {
  const std::int64_t minute = now / std::chrono::minutes{1};
  const auto of = [this](std::int64_t one) -> Duration& {
    return minutes_[static_cast<std::size_t>(one) % minutes_.size()];
  };
  for (last_ = std::max(last_, minute - std::ssize(minutes_)); last_ < minute; ++last_)
    sum_ -= std::exchange(of(last_ + 1), {});
  of(minute) += waited;
  sum_ += waited;
}

Kib World::swapped(std::size_t host, std::size_t vm) const {
  const Domain* here = domain(host, vm);
  return here ? here->swap.size() : Kib{};
}

Kib World::swap_in_use(std::size_t host) const {
  Kib out;
  for (const Domain& domain : hosts_[host].domains)
    out += domain.swap.size();
  return out;
}

Kib World::free_swap(std::size_t host) const {
  const Host& there = hosts_[host];
  return there.model.swap - swap_in_use(host) - there.foreign_swap.value_or(Kib{});
}

void World::spoil_swap(std::size_t host, bool is_slow, bool is_full) {
  Host& there = hosts_[host];
  there.disk.slowdown = is_slow ? kSlowDisk : 1;
  if (!is_full)
    there.foreign_swap.reset();
  else if (!there.foreign_swap)
    there.foreign_swap = free_swap(host);
}

Kib World::swappable(const Domain& domain) const {
  const Vm& vm = vms_[domain.vm];
  return vm.model.pins_memory ? Kib{} : vm.memory.touched() - domain.swap.size();
}

void World::write_to_swap(std::size_t host, Domain& domain, Kib amount, std::int64_t wrong_pct) {
  amount = std::min({amount, swappable(domain), free_swap(host)});
  if (amount <= Kib{}) return;
  domain.swap.take(amount, wrong_pct, vms_[domain.vm].memory);
  hosts_[host].swap_written += amount * kWrittenPct / 100;
  totals_.sla.swap_written += amount * kWrittenPct / 100;
  stir(domain.vm);
  if (!std::exchange(churns_, true)) loop_.after(kChurnEvery, [this] { churn(); });
}

void World::swap_out(std::size_t host, std::size_t vm, Kib amount) {
  write_to_swap(host, *find_domain(host, vm), amount, kWrongByAgentPct);
}

void World::swap_in(std::size_t host, std::size_t vm, Kib amount) {
  find_domain(host, vm)->prefetch = amount;
  stir(vm);
}

// As after a long run with `memory.reclaim`: each guest has all its spare memory in swap.
void World::begin_in_swap(std::size_t host) {
  Host& there = hosts_[host];
  const Kib excess = used_memory(host) - there.model.memory;
  if (excess <= Kib{} || there.model.swap == Kib{}) return;
  for (Domain& domain : there.domains) {
    const Vm& vm = vms_[domain.vm];
    const Kib kept = std::max(vm.memory.used(), minimum_of(vm.model));
    write_to_swap(host, domain, vm.memory.touched() - kept, 0);
  }
  totals_.sla.swap_written -= std::exchange(there.swap_written, {});
}

// Linux swaps until the host fits into its RAM, and ignores the guests' protection (memory.low)
// only if it must. It needs several rounds, because each one lets the pool of zswap grow.
void World::swap_if_full(std::size_t host) {
  if (hosts_[host].model.swap == Kib{}) return;
  for (const bool respects_protection : {true, false})
    while (swap_excess(host, respects_protection) > Kib{}) {
    }
}

// One round: each guest gives in proportion to what it can spare. Returns the amount, which is 0
// when the host fits, or when nothing more can go to swap.
Kib World::swap_excess(std::size_t host, bool respects_protection) {
  Host& there = hosts_[host];
  const Kib excess = used_memory(host) - there.model.memory, before = swap_in_use(host);
  if (excess <= Kib{}) return {};
  const auto offer = [&](const Domain& domain) {
    const Kib kept = respects_protection ? domain.protection : Kib{};
    return std::max(swappable(domain) - kept, Kib{});
  };
  Kib all;
  for (const Domain& domain : there.domains)
    all += offer(domain);
  constexpr std::int64_t kAll = 1 << 16;
  const std::int64_t part = std::min(excess.count * kAll / (all.count + 1) + 2, kAll);
  for (Domain& domain : there.domains)
    write_to_swap(host, domain, offer(domain) * part / kAll, kWrongInHastePct);
  return swap_in_use(host) - before;
}

// One second of the host's disk. A migration reads all pages of its VM.
void World::read_from_swap(std::size_t host) {
  Host& there = hosts_[host];
  Kib prefetch_left = there.disk.prefetch_s();
  for (Domain& domain : there.domains) {
    const bool was_stalled = domain.stall_pct > 0;
    if (domain.swap.size() == Kib{} && !was_stalled) continue;
    const Kib prefetched = std::min(std::exchange(domain.prefetch, {}), prefetch_left);
    prefetch_left -= prefetched;
    domain.swap.fetch(domain.job ? prefetched + there.disk.migration_s() : prefetched);
    const Duration waited{executes(domain.state) ? domain.swap.serve_faults_us(there.disk) / 1'000
                                                 : 0};
    const bool begins_to_starve = domain.swap.stalls() && domain.stall_pct < 100;
    domain.stall_pct = waited.count() / 10;
    if (domain.stall_pct > 0 || (domain.job && domain.swap.size() > Kib{})) stir(domain.vm);
    if (waited == Duration{}) continue;
    if (begins_to_starve) ++totals_.sla.shortages;
    totals_.sla.guests_short += waited;
    HourlyStalls& stalls = vms_[domain.vm].stalls;
    stalls.add(loop_.now().time_since_epoch(), waited);
    totals_.sla.worst_hour = std::max(totals_.sla.worst_hour, stalls.last_hour());
  }
}

void World::churn() {
  constexpr std::int64_t kTimesAnHour = std::chrono::hours{1} / kChurnEvery;
  for (Host& host : hosts_)
    for (Domain& domain : host.domains) {
      if (domain.swap.size() == Kib{} || !executes(domain.state)) continue;
      const Vm& vm = vms_[domain.vm];
      domain.swap.churn(vm.model.memory * vm.model.churn_pct / 100 / kTimesAnHour, vm.memory);
      stir(domain.vm);
    }
  if (loop_.now().time_since_epoch() < loads_end_) loop_.after(kChurnEvery, [this] { churn(); });
}

}  // namespace drivers::sim
