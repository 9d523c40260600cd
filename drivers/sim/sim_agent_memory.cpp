// How a simulated agent looks after the memory of its guests. The real agent's classes decide.
#include <algorithm>
#include <utility>

#include "drivers/sim/sim_agent.h"

namespace drivers::sim {

void SimAgent::follow(const actors::ports::MemoryPlan& plan) {
  quiet_s_ = 0;
  reclaimer_.follow(shared_.loop.now(), plan.reclaim);
  oom_guard_.follow(plan.excluded);
  for (const Domain& domain : shared_.world.hosts()[host_].domains) {
    const auto* reservation = reclaimer_.reservation_of(shared_.world.vms()[domain.vm].id);
    shared_.world.protect(host_, domain.vm, reservation ? reservation->minimum : Kib{});
  }
}

// The real agent reports its swap as coarsely, so that its info seldom changes.
actors::ports::SwapSpace SimAgent::swap_space() const {
  const Kib step = std::max(model().memory / 256, Kib{1});
  const auto coarse = [&](Kib amount) { return step * (amount.count / step.count); };
  if (model().swap == Kib{}) return {};
  return {coarse(shared_.world.swap_in_use(host_) + shared_.world.free_swap(host_)),
          coarse(shared_.world.hosts()[host_].swap_written - swap_written_before_boot_)};
}

// While nothing changes, the agent only follows its timers. So it may look less often, or not at
// all.
void SimAgent::manage_memory(const Host& host) {
  constexpr std::int64_t kSeldomS = 5;
  if (std::exchange(memory_changes_, host.memory_changes) != host.memory_changes) quiet_s_ = 0;
  if (const std::int64_t quiet = quiet_s_++;
      quiet > 0 && ((quiet > kSeldomS && quiet % kSeldomS != 0) || !manages_memory_))
    return;
  const Instant now = shared_.loop.now();
  actors::agent::HostMemory memory{model().memory - model().huge_pages(),
                                   model().memory - shared_.world.used_memory(host_),
                                   shared_.world.free_swap(host_)};
  actors::agent::GuestReadings guests;
  guests.reserve(counters_.size());
  manages_memory_ = oom_guard_.may_pause() || reclaimer_.has_plan();
  for (Counter& counter : counters_) {
    const Domain& domain = host.domains[counter.place];
    counter.memory = shared_.world.resident(domain);
    counter.guest = {.swapped = domain.swap.size()};
    guests.push_back({counter.id, shared_.world.vms()[counter.vm].model.memory, counter.memory,
                      domain.swap.size(), domain.swap.stall_us(), domain.paused_on == host_});
    manages_memory_ |= domain.swap.size() > Kib{} || domain.paused_on == host_;
  }
  if (!manages_memory_) return;
  for (const auto& action : reclaimer_.step(now, memory, guests))
    act(action);
  for (std::size_t i = 0; i < counters_.size(); ++i)
    counters_[i].guest.need =
        reclaimer_.need_of(guests[i].vm, sampled_need(counters_[i], guests[i]));
  if (meets(FaultKind::libvirtd_killed)) return;
  for (const auto& action : oom_guard_.step(now, memory, guests))
    act(action);
}

// The pages of the sample are at random places in the order from the hottest page to the coldest.
Kib SimAgent::sampled_need(Counter& counter, const actors::agent::GuestReading& guest) const {
  const auto cold_after = reclaimer_.cold_after(guest);
  if (!cold_after) {
    counter.sample.reset();
    return {};
  }
  const Instant now = shared_.loop.now();
  if (!counter.sample || counter.sample->cold_after() != *cold_after) {
    counter.sample.emplace(guest.size, *cold_after);
    reactor::Random random = reactor::Random{counter.vm}.branch(
        static_cast<std::uint64_t>(now.time_since_epoch().count()));
    counter.sampled_places.resize(counter.sample->pages());
    for (Kib& place : counter.sampled_places)
      place = {random.between(0, guest.size.count - 1)};
  }
  if (counter.sample->is_due(now)) {
    const Kib used = shared_.world.vms()[counter.vm].memory.used();
    std::vector<bool> is_in_ram(counter.sampled_places.size());
    for (std::size_t page = 0; page < is_in_ram.size(); ++page)
      is_in_ram[page] = counter.sampled_places[page] < used;
    counter.sample->check(now, is_in_ram);
  }
  return counter.sample->need();
}

void SimAgent::act(const actors::agent::SwapAction& action) {
  const std::size_t vm = shared_.world.find(action.vm).value();
  if (action.kind == actors::agent::SwapAction::Kind::swap_out)
    shared_.world.swap_out(host_, vm, action.amount);
  else
    shared_.world.swap_in(host_, vm, action.amount);
}

void SimAgent::act(const actors::agent::PauseAction& action) {
  const std::size_t vm = shared_.world.find(action.vm).value();
  const Domain& domain = *shared_.world.domain(host_, vm);
  if (domain.job || shared_.migrator.migrating(vm) || !runs_here(domain.state)) return;
  const bool pauses = action.kind == actors::agent::PauseAction::Kind::pause;
  if (pauses && !executes(domain.state)) return;  // as in tools::agent::Pauses
  shared_.world.pause_for_memory(host_, vm, pauses);
}

}  // namespace drivers::sim
