#include "actors/reconciler/reservations.h"

#include "actors/pool/memory.h"

namespace actors {

namespace {

constexpr Duration kReserveEvery{10'000};
constexpr std::int64_t kSteps = 128;  // of a VM's or a host's size, so that plans seldom change

// A host that swaps anyway keeps this much more of its RAM free. A VM that must leave another host
// then finds room, and no host has to wake.
constexpr std::int64_t kSpareRamPct = 10;

// What the SSD gets for 100 MiB that go to swap slowly. It is more, because Linux 6.1 also writes
// pages that then stay in RAM. Source: swap.md, "What Linux does".
constexpr std::int64_t kWrittenPctOfSwapped = 140;

Kib rounded_down(Kib amount, Kib whole) {
  const Kib step = std::max(whole / kSteps, Kib{1});
  return step * (std::max(amount, Kib{}).count / step.count);
}

// True if the last sample contradicts the bookings. After a restart they lack the swap. And memory
// returns from swap within seconds, so they can offer RAM to a newcomer that is already taken.
bool are_bookings_behind(const Host& host) {
  const Kib rounding = host.use.memory / kSteps;
  if (host.use.away == Kib{})
    return host.load.swapped() > rounding && host.use.reclaimable == Kib{};
  const Kib booked = host.use.memory - host.use.huge_pages - host.use.away +
                     ports::kQemuOverhead * std::ssize(host.use.residents);
  return host.load.memory() - host.load.memory_of_programs() > booked + rounding;
}

}  // namespace

bool Reservations::reclaims() const {
  return pool_.settings.reclaim && may_reclaim(pool_.settings) && !pool_.settings.dry_run;
}

void Reservations::update() {
  for (Host* host : context_.queue.hosts()) {
    if (!reclaims() && host->use.reclaimable == Kib{} && host->swap.usable == Kib{}) continue;
    if (host->load.take_need_rose() || are_bookings_behind(*host) ||
        context_.now >= host->reserve_memory_at)
      update(*host);
  }
}

// Memory that came back from swap would have to be written again. So a host keeps its guests there
// for a while after they would fit.
void Reservations::update(Host& host) {
  host.reserve_memory_at = context_.now + kReserveEvery;
  bool has_changed = false;
  for (const VmId& id : std::vector{host.use.sorted}) {
    Vm& vm = pool_.vms.at(id);
    const std::pair before{vm.reclaimable, vm.away};
    vm.reclaimable = reclaimable(host, id);
    vm.away = std::min(vm.reclaimable, away(host, id));
    if (before != std::pair{vm.reclaimable, vm.away}) has_changed |= pool_.index(id);
  }
  const Kib usable = usable_swap(host);
  has_changed |= std::exchange(host.swap.usable, usable) != usable;
  if (excess_of(host) > Kib{}) host.swap.needed_until = context_.now + pool_.settings.cold_after;
  if (has_changed) context_.touch_use(host);
}

// Where nothing was measured lately, as after a long outage, only the memory in swap counts.
Kib Reservations::reclaimable(const Host& host, const VmId& id) const {
  if (!reclaims()) return {};
  const Vm& vm = pool_.vms.at(id);
  const Kib minimum = vm.requirements ? minimum_of(pool_, id) : vm.max_memory / 2;
  const LoadHistory* history = pool_.history.find(id);
  const Kib need = host.load.peak_need(id);
  const bool is_measured = need > Kib{} || (history && history->needs().is_recent());
  const Kib expected = std::max(need, history ? history->needs().expected() : Kib{});
  const Kib reserved = is_measured ? expected + margin_of(vm) : given_to(pool_, id);
  return rounded_down(vm.max_memory - std::max(reserved, minimum), vm.max_memory);
}

// Memory that the guest has never used counts, too. A migration reads all pages back into RAM.
Kib Reservations::away(const Host& host, const VmId& id) const {
  if (!host.load.names(id) || pool_.is_migrating(id)) return {};
  const Vm& vm = pool_.vms.at(id);
  const Kib half_step = vm.max_memory / kSteps / 2;
  return rounded_down(
      vm.ordinary_memory() + ports::kQemuOverhead - host.load.memory(id) + half_step,
      vm.max_memory);
}

// More memory can go to swap only as far as the budget for writes allows. A drain that runs out of
// budget has written in vain. So it begins only if the budget also covers Linux's extra writes.
// Once the host makes room, the whole budget counts, so that the drain does not end early.
Kib Reservations::usable_swap(const Host& host) const {
  if (!reclaims() || host.swap_size() == Kib{}) return {};
  const Kib ram = host.info()->memory;
  const Kib budget =
      host.actor.record().swap_writes().left(context_.now, swap_budget(pool_.settings, ram));
  const bool makes_room = host.swap.wanted_room > Kib{};
  const Kib more = makes_room ? budget : budget / kWrittenPctOfSwapped * 100;
  return std::min(host.swap_size(), host.use.away + rounded_down(more, ram));
}

// By how much the VMs at their full size exceed the host's RAM, with those that come or should.
Kib Reservations::excess_of(const Host& host) const {
  Kib all = pool_.full_memory_of(host) + host.swap.wanted_room;
  for (const VmId& vm : host.use.coming)
    all += pool_.memory_of(vm);
  return all - memory_for_vms(pool_, host);
}

Kib Reservations::wanted_in_swap(const Host& host) const {
  const Kib excess = excess_of(host);
  if (excess <= Kib{}) return {};
  const Kib spare = host.ram() * kSpareRamPct / 100;
  return std::min(excess + ports::growth_room_of(host.ram()) + spare, host.swap.usable);
}

// What the guest needs now, with its margin. It stays below the size, which would mean that the
// guest is exempt.
Kib Reservations::present_need(const Host& host, const VmId& id) const {
  const Vm& vm = pool_.vms.at(id);
  const Kib need = host.load.guest(id).need;
  const Kib spare = need > Kib{} ? vm.max_memory - need - margin_of(vm) : vm.reclaimable;
  return vm.max_memory - std::max(rounded_down(spare, vm.max_memory), ports::kMib);
}

// Each guest gives the same share of what it does not need. If RAM runs short, it also gives what
// is only reserved for its peaks. If even the present needs do not fit, Linux would ignore all
// protections. Then only those of the labels are set.
ports::MemoryPlan::Reclaim Reservations::reservations_on(const Host& host) const {
  constexpr std::int64_t kShares = 32;
  const Kib wanted = wanted_in_swap(host), cold = std::max(host.use.reclaimable, Kib{1});
  const std::int64_t share = std::min(wanted.count * kShares / cold.count, kShares);
  const bool gives_all_back = !reclaims() || context_.now >= host.swap.needed_until;
  const bool protects_needs = needed_on(pool_, host) <= memory_for_vms(pool_, host);
  ports::MemoryPlan::Reclaim out{pool_.settings.cold_after};
  for (const VmId& id : host.use.sorted) {
    const Vm& vm = pool_.vms.at(id);
    const Kib size = vm.max_memory;
    const Kib reclaimable = gives_all_back ? Kib{} : std::min(vm.reclaimable, size);
    Kib minimum = vm.requirements ? minimum_of(pool_, id) : size / 2;
    if (protects_needs) minimum = std::max(minimum, present_need(host, id));
    const Kib taken = host.use.leaving.contains(id) ? Kib{} : reclaimable * share / kShares;
    out.guests.push_back({.vm = id,
                          .minimum = std::min(minimum, size - reclaimable),
                          .reserved = size - reclaimable,
                          .goal = size - taken,
                          .leaves = pool_.is_migrating(id)});
  }
  return out;
}

bool Reservations::may_have_changed(const Host& host) const {
  const bool was_updated = host.reserve_memory_at == context_.now + kReserveEvery;
  return was_updated || !host.use.leaving.empty() || !host.watched().empty();
}

// A host that needs no plan any more gets a last one, which ends the reclaim at once. An agent that
// does not report its swap is older, and could not read the plan.
void Reservations::send(Host& host) {
  if (!host.actor.answers() || !host.swap_space()) return;
  const bool measures =
      pool_.settings.reclaim && host.swap_size() > Kib{} && !host.use.residents.empty();
  const bool is_needed = measures || (!pool_.settings.dry_run && is_short_of_memory(pool_, host));
  if (!is_needed && !host.memory_plan) return;
  const auto& sent = host.memory_plan;
  const bool is_fresh = sent && sent->up_since == host.info()->up_since &&
                        context_.now < sent->at + ports::MemoryPlan::kRepeat;
  if (measures && is_fresh && !may_have_changed(host)) return;  // quicker
  SentMemoryPlan next{{}, context_.now, host.info()->up_since};
  if (measures) next.plan.reclaim = reservations_on(host);
  if (!pool_.settings.dry_run) {
    std::vector<VmId>& excluded = next.plan.excluded.emplace();
    std::ranges::copy_if(host.use.sorted, std::back_inserter(excluded), [&](const VmId& id) {
      return is_excluded(pool_.settings, id, pool_.vms.at(id));
    });
  }
  if (is_needed && is_fresh && sent->plan == next.plan) return;
  ports::AgentCommand command{ports::CommandKind::plan_memory,
                              host.actor.boot(),
                              host.actor.epoch_for(context_.epoch),
                              ports::kProbeTimeout,
                              {}};
  command.memory = next.plan;
  context_.ask(effect::SendCommand{host.name(), std::move(command)});
  host.memory_plan = is_needed ? std::optional{std::move(next)} : std::nullopt;
}

}  // namespace actors
