#include "tools/agent/reclaim.h"

#include <algorithm>
#include <utility>

#include "drivers/os/log.h"
#include "tools/agent/huge_pages.h"

namespace tools::agent {

using actors::Kib;
using actors::agent::GuestReading;
using actors::agent::SwapAction;

namespace {

constexpr reactor::Duration kReadSwapEvery{10'000};
constexpr Kib kRoomForSample{16 << 10};
constexpr std::size_t kMaxJobs = 4'096;  // one job for each guest

}  // namespace

Reclaim::Reclaim(reactor::Loop& loop, const AgentSettings& settings, Kib ram)
    : loop_(loop),
      settings_(settings),
      ram_(ram),
      swap_(read_approved_swap(settings)),
      writer_(loop, 1, kMaxJobs),
      fetcher_(loop, 1, kMaxJobs) {}

// systemd resets memory.low when it reloads its units. So each plan sets it again.
void Reclaim::follow(std::optional<actors::ports::MemoryPlan::Reclaim> plan) {
  reclaimer_.follow(loop_.now(), std::move(plan));
  protect_guests();
}

void Reclaim::protect_guests() {
  if (!std::exchange(protects_, reclaimer_.has_plan()) && !protects_) return;
  std::map<std::string, Kib> minimums;
  for (const auto& [vm, guest] : guests_) {
    const actors::ports::Reservation* reservation = reclaimer_.reservation_of(vm);
    minimums[guest.cgroup] =
        reservation ? reservation->minimum + actors::ports::kQemuOverhead : Kib{};
  }
  protect(minimums, settings_.cgroup_root());
}

// Null: QEMU is not in its cgroup yet.
Reclaim::Guest* Reclaim::guest_of(const DomainCounters& domain) {
  if (!domain.process) return nullptr;
  const auto known = guests_.find(domain.vm);
  if (known != guests_.end() && known->second.started == domain.process->started &&
      known->second.size == domain.size)
    return &known->second;
  const std::int64_t pid = domain.process->pid;
  const auto cgroup = cgroup_of(settings_, pid);
  if (!cgroup) return nullptr;
  Guest guest{.started = domain.process->started,
              .size = domain.size,
              .cgroup = *cgroup,
              .reader = {*cgroup, settings_.proc + '/' + std::to_string(pid)},
              .pages = GuestPages{settings_.proc, pid, domain.size}};
  return &guests_.insert_or_assign(domain.vm, std::move(guest)).first->second;
}

// Guests that are known stay known if the approval ends, so that they get their memory back.
const actors::agent::GuestReadings& Reclaim::take(const actors::agent::HostMemory& host,
                                                  const DomainList& domains) {
  const reactor::Instant now = loop_.now();
  std::erase_if(guests_, [&](const auto& known) {
    return !std::ranges::binary_search(domains, known.first, {}, &DomainCounters::vm);
  });
  const bool looks = has_swap() || !guests_.empty();
  Kib slots;
  readings_.clear();
  for (const DomainCounters& domain : domains) {
    GuestReading& reading = readings_.emplace_back(
        GuestReading{domain.vm, domain.size, domain.process ? domain.process->resident : Kib{}});
    if (Guest* guest = looks ? guest_of(domain) : nullptr) {
      guest->reader.complete(reading, fault_latency_.us());
      slots += guest->reader.slots();
    }
  }
  if (now >= read_swap_at_) {
    read_swap_at_ = now + kReadSwapEvery;
    swap_ = read_approved_swap(settings_);
    fault_latency_.note(swap_.reads);
    used_by_others_ = std::max(swap_.used - slots, Kib{});
  }
  if (!looks) return readings_;
  for (const SwapAction& action : reclaimer_.step(now, host, readings_)) {
    const auto guest = guests_.find(action.vm);
    if (guest == guests_.end()) continue;
    const bool takes = action.kind == SwapAction::Kind::swap_out;
    guest->second.to_swap_out = takes ? action.amount : Kib{};
    guest->second.to_swap_in = takes ? Kib{} : action.amount;
    fetch(action.vm);
  }
  for (const GuestReading& reading : readings_) {
    const auto guest = guests_.find(reading.vm);
    if (guest == guests_.end()) continue;
    guest->second.cold_after = has_swap() ? reclaimer_.cold_after(reading) : std::nullopt;
    if (!guest->second.cold_after) guest->second.need = {};
  }
  if (protects_ && !reclaimer_.has_plan()) protect_guests();
  write_next();
  return readings_;
}

void Reclaim::fetch(const actors::VmId& vm) {
  Guest& guest = guests_.at(vm);
  if (!guest.pages || guest.to_swap_in == Kib{}) return;
  const Kib amount = std::exchange(guest.to_swap_in, {});
  work_on(vm, fetcher_, [now = loop_.now(), amount](GuestPages& pages) {
    pages.swap_in(now, amount);
    return Failure{};
  });
}

// Jobs do not wait in the thread's queue, because their guests could get no memory back meanwhile.
void Reclaim::write_next() {
  auto next = guests_.upper_bound(last_written_);
  for (std::size_t asked = 0; asked < guests_.size() && !is_writing_; ++asked, ++next) {
    if (next == guests_.end()) next = guests_.begin();
    Work work = writing_for(next->second);
    if (!work) continue;
    is_writing_ = true;
    last_written_ = next->first;
    return work_on(next->first, writer_, std::move(work));
  }
}

// If the approved swap is full, Linux would go on with another area.
Reclaim::Work Reclaim::writing_for(Guest& guest) {
  if (!guest.pages) return {};
  const reactor::Instant now = loop_.now();
  const Kib free = swap_.space.size - swap_.used;
  if (guest.pages->is_sample_due(now, guest.cold_after))
    return [now, cold_after = guest.cold_after, free](GuestPages& pages) {
      pages.check_sample(now, cold_after, free > kRoomForSample);
      return Failure{};
    };
  if (const Kib amount = std::exchange(guest.to_swap_out, {}); amount > Kib{} && amount <= free) {
    swap_.used += amount;
    return [now, amount, cgroup = guest.cgroup](GuestPages& pages) {
      Failure failure = reclaim_from(cgroup, amount);
      pages.note_swap_out(now, amount);
      return failure;
    };
  }
  if (!guest.pages->is_join_due(now) || !allows_huge_pages(settings_.sys)) return {};
  return [](GuestPages& pages) {
    pages.join();
    return Failure{};
  };
}

void Reclaim::work_on(const actors::VmId& vm, reactor::ThreadPool& thread, Work work) {
  Guest& guest = guests_.at(vm);
  auto call = [pages = *std::exchange(guest.pages, std::nullopt),
               work = std::move(work)]() mutable {
    Failure failure = work(pages);
    return std::pair{std::move(pages), std::move(failure)};
  };
  const auto done = [this, vm, writes = &thread == &writer_,
                     process = std::pair{guest.started, guest.size}](auto result) {
    if (writes) is_writing_ = false;
    const auto known = guests_.find(vm);
    if (known != guests_.end() && process == std::pair{known->second.started, known->second.size})
      finish(vm, std::move(result.first), result.second);
    write_next();
  };
  if (!thread.submit(std::move(call), done)) guests_.erase(vm);  // it begins again
}

void Reclaim::finish(const actors::VmId& vm, GuestPages pages, const Failure& failure) {
  Guest& guest = guests_.at(vm);
  guest.need = pages.need();
  guest.pages = std::move(pages);
  guest.reader.touch();
  if (failure && !std::exchange(guest.has_failed, true))
    drivers::log::warn("VM {} keeps its memory in RAM: {}", vm.text(), *failure);
  const bool sample_goes_first = guest.pages->is_sample_due(loop_.now(), guest.cold_after);
  if (!sample_goes_first || is_writing_) fetch(vm);
}

void Reclaim::complete(actors::ports::HostSample& sample) const {
  for (actors::ports::VmSample& vm : sample.vms) {
    const auto guest = guests_.find(vm.vm);
    const auto reading = std::ranges::lower_bound(readings_, vm.vm, {}, &GuestReading::vm);
    if (guest == guests_.end() || reading == readings_.end() || reading->vm != vm.vm) continue;
    vm.use.memory = reading->resident;
    vm.guest = {reclaimer_.need_of(vm.vm, guest->second.need), reading->swapped};
  }
  if (reclaimer_.has_pressure()) sample.pressure = actors::ports::MemoryPressure::stalls;
}

actors::ports::SwapSpace Reclaim::space() const {
  const Kib step = std::max(ram_ / 256, Kib{1});
  const auto coarse = [&](Kib amount) { return step * (amount.count / step.count); };
  actors::ports::SwapSpace out = swap_.space;
  out.size -= coarse(std::min(used_by_others_, out.size));
  out.written = coarse(out.written);
  return out;
}

}  // namespace tools::agent
