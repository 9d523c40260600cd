#include "actors/agent/oom_guard.h"

#include <algorithm>
#include <utility>

namespace actors::agent {

namespace {

// From a change in a guest until the agent's pause takes effect.
constexpr std::int64_t kSecondsToReact = 3;
// Half of the default of admission.memory_reserve, up to which a host is filled.
constexpr Kib kMaxLow{256 << 10};

}  // namespace

// Pages that come back from swap count as growth, too. Another program may take their place there.
void OomGuard::read(const GuestReadings& readings) {
  if (!std::ranges::equal(guests_, readings, {}, &Guests::value_type::first, &GuestReading::vm))
    std::erase_if(guests_, [&](const auto& known) {
      return !std::ranges::binary_search(readings, known.first, {}, &GuestReading::vm);
    });
  for (const GuestReading& reading : readings) {
    Guest& guest = guests_[reading.vm];
    Kib growth;
    if (reading.resident > Kib{} && guest.resident > Kib{}) {
      const Kib in_ram = reading.resident - guest.resident;
      growth = std::max({in_ram, in_ram + reading.swapped - guest.swapped, Kib{}});
    }
    if (reading.resident > Kib{}) guest.resident = reading.resident;
    guest.swapped = reading.swapped;
    guest.size = reading.size;
    guest.is_paused = reading.paused_by_agent;
    guest.grows = growth > ports::kMib;
    if (!guest.is_paused) guest.growth = growth;
  }
}

// The VMs that are paused, or may have to be. Those that can take least come first.
std::vector<const OomGuard::Guests::value_type*> OomGuard::takers(bool in_danger) const {
  std::vector<const Guests::value_type*> out;
  for (const auto& entry : guests_) {
    const auto& [vm, guest] = entry;
    const bool may_be_paused =
        in_danger && guest.grows && excluded_ && std::ranges::count(*excluded_, vm) == 0;
    if (guest.is_paused || may_be_paused) out.push_back(&entry);
  }
  std::ranges::stable_sort(out, {}, [](const auto* one) { return one->second.exposure(); });
  return out;
}

// True if a paused guest can grow as fast as it did before, for the time that the agent needs to
// pause it again, and then still has some room. Its pause alone never makes this true: the memory
// stops falling then, but nothing has been freed.
bool OomGuard::may_grow_again(reactor::Instant now, const Guest& guest, Kib danger) const {
  if (!guest.growth || now < try_resume_at_) return false;
  const Kib room_to_run = ram_ / 25;
  return headroom_ >= danger + *guest.growth * kSecondsToReact + room_to_run;
}

// A VM runs on if all that it can still take fits. The others go on one by one, if there is room
// for their growth.
PauseActions OomGuard::step(reactor::Instant now, const HostMemory& host,
                            const GuestReadings& readings) {
  const Kib before = std::exchange(headroom_, host.available + host.free_swap);
  ram_ = host.total;
  read(readings);
  const Kib low = std::min(ram_ / 50, kMaxLow);
  const Kib danger = low + std::max(before - headroom_, Kib{}) * kSecondsToReact;
  const bool in_danger = headroom_ < danger;
  Kib left = headroom_ - low / 2;
  for (const auto& [vm, guest] : guests_)
    if (guest.grows && !in_danger && !guest.is_paused) left -= guest.exposure();
  PauseActions out;
  for (const auto* taker : takers(in_danger)) {
    const auto& [vm, guest] = *taker;
    left -= guest.exposure();
    const bool waits = left < Kib{} && !may_grow_again(now, guest, danger);
    if (waits == guest.is_paused) continue;
    try_resume_at_ = now + std::chrono::seconds{kSecondsToReact};
    out.push_back({waits ? PauseAction::Kind::pause : PauseAction::Kind::resume, vm});
  }
  return out;
}

}  // namespace actors::agent
