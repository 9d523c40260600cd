#include "actors/agent/reclaimer.h"

#include <algorithm>
#include <utility>

namespace actors::agent {

using namespace std::chrono_literals;
using reactor::Duration;
using reactor::Instant;

namespace {

// A token bucket limits each guest's waits: 0.3 % of the time, and a second at once for each 4 GiB
// of the guest. The agent takes nothing while half of the bucket is used up.
constexpr std::int64_t kAllowedUsEachMs = 3;
std::int64_t max_debt_us(const GuestReading& guest) {
  constexpr Kib kSizeForASecond{4 << 20};
  constexpr std::int64_t kMinMs = 500, kMaxMs = 8'000;
  return std::clamp(guest.size.count * 1'000 / kSizeForASecond.count, kMinMs, kMaxMs) * 1'000;
}
// For each further millisecond that it waits, a guest gets this much back. So a guest that only
// waits gets all that an SSD can read. Its own page faults bring a tenth of that.
constexpr Kib kGivenForMs{1024};
// It keeps that for this part of `cold_after`. By then, the sample shows what it really uses.
constexpr std::int64_t kFloorDivisor = 12;
// After longer waits, the sample may be wrong, or the disk slow. The floor then counts as its need.
constexpr Duration kLastingWait = 20s;

constexpr Kib kMaxStep{1 << 20};           // what an SSD reads in about a second
constexpr std::int64_t kHurryFactor = 30;  // if the host's room for growth runs out
constexpr Duration kPressureLasts = 10s;

// Less is not worth a system call. The pages of the sample are far less, too.
Kib tolerance_of(const GuestReading& guest) {
  return guest.size / 256;
}

}  // namespace

void Reclaimer::follow(Instant now, std::optional<ports::MemoryPlan::Reclaim> plan) {
  plan_ = std::move(plan);
  plan_until_ = now + ports::MemoryPlan::kLasts;
  if (plan_) cold_after_ = plan_->cold_after = std::max<Duration>(plan_->cold_after, 1s);
}

const ports::Reservation* Reclaimer::reservation_of(const VmId& vm) const {
  if (!plan_) return nullptr;
  const auto found = std::ranges::lower_bound(plan_->guests, vm, {}, &ports::Reservation::vm);
  return found != plan_->guests.end() && found->vm == vm ? &*found : nullptr;
}

std::optional<Duration> Reclaimer::cold_after(const GuestReading& guest) const {
  const ports::Reservation* reservation = reservation_of(guest.vm);
  if (!reservation || reservation->leaves || reservation->minimum >= guest.size)
    return std::nullopt;
  return plan_->cold_after;
}

Kib Reclaimer::need_of(const VmId& vm, Kib sampled) const {
  const auto guest = guests_.find(vm);
  const bool lasts = guest != guests_.end() && guest->second.waited >= kLastingWait;
  return lasts ? std::max(sampled, guest->second.floor) : sampled;
}

// Guests that have waited may use nearly all free RAM. The others leave the room for growth.
SwapActions Reclaimer::step(Instant now, const HostMemory& host, const GuestReadings& guests) {
  const Duration passed = now - std::exchange(now_, now);
  if (now >= plan_until_) plan_.reset();
  const Kib growth_room = ports::growth_room_of(host.total);
  const auto must_give = [this](const GuestReading& reading) {
    const ports::Reservation* reservation = reservation_of(reading.vm);
    return reservation && reservation->goal < reading.size;
  };
  // A plan that takes from no guest, as in a dry run, allows no hurry either.
  const bool hurries = host.available < growth_room / 2 && std::ranges::any_of(guests, must_give);
  Kib available = host.available;
  SwapActions out;
  for (const GuestReading& reading : guests) {
    Guest& guest =
        guests_.try_emplace(reading.vm, Guest{.stall_us = reading.stall_us, .taken_at = now})
            .first->second;
    guest.seen_at = now;
    follow_stalls(guest, reading, passed);
    const ports::Reservation* reservation = reservation_of(reading.vm);
    const auto lacks = [&](Kib kept) { return reading.swapped - (reading.size - kept); };
    const Kib for_floor = std::min(lacks(guest.floor), available - growth_room / 4);
    const Kib for_plan = std::min(lacks(reservation ? reservation->reserved : reading.size),
                                  available - growth_room);
    const Kib back = std::min(std::max(for_floor, for_plan), kMaxStep);
    if (back > tolerance_of(reading)) {
      out.push_back({SwapAction::Kind::swap_in, reading.vm, back});
      available -= back;
    } else if (const Kib taken = to_take(guest, reading, hurries); taken > Kib{}) {
      out.push_back({SwapAction::Kind::swap_out, reading.vm, taken});
    }
  }
  if (guests_.size() > guests.size())
    std::erase_if(guests_, [&](const auto& known) { return known.second.seen_at != now; });
  return out;
}

// The waits of a guest without swapped memory have other causes, which more RAM would not end.
void Reclaimer::follow_stalls(Guest& guest, const GuestReading& reading, Duration passed) {
  const std::int64_t waited = reading.stall_us - std::exchange(guest.stall_us, reading.stall_us);
  const ports::Reservation* reservation = reservation_of(reading.vm);
  const bool counts =
      reading.swapped > tolerance_of(reading) && (!reservation || !reservation->leaves);
  guest.debt_us = std::max<std::int64_t>(guest.debt_us - passed.count() * kAllowedUsEachMs, 0);
  if (counts) guest.debt_us += std::clamp<std::int64_t>(waited, 0, passed.count() * 1'000);
  if (now_ >= guest.floor_until) {
    guest.floor = {};
    guest.waited = {};
  }
  const std::int64_t max_us = max_debt_us(reading);
  if (guest.debt_us <= max_us) return;
  const std::int64_t beyond_ms = (std::exchange(guest.debt_us, max_us) - max_us) / 1'000;
  const Kib kept = std::max(guest.floor, reading.size - reading.swapped);
  guest.floor = std::min(kept + kGivenForMs * beyond_ms, reading.size);
  guest.floor_until = now_ + cold_after_ / kFloorDivisor;
  guest.waited += Duration{beyond_ms};
  pressure_until_ = now_ + kPressureLasts;
}

// Half of the guest can go within `cold_after`. Linux then sees which pages the guest uses at
// least that often.
Kib Reclaimer::to_take(Guest& guest, const GuestReading& reading, bool hurries) const {
  if (now_ < guest.taken_at + kTakeEvery) return {};
  guest.taken_at = now_;
  const ports::Reservation* reservation = reservation_of(reading.vm);
  if (!reservation || reservation->leaves || guest.debt_us >= max_debt_us(reading) / 2) return {};
  const Kib kept = std::max(hurries ? reservation->minimum : reservation->goal, guest.floor);
  const Kib above = reading.resident - ports::kQemuOverhead - kept;
  const Kib allowed = reading.size - std::max(kept, reading.size / 2) - reading.swapped;
  const Kib pace = reading.size / 2 * kTakeEvery.count() / plan_->cold_after.count();
  const Kib wanted = std::min(above, allowed);
  if (wanted < ports::kMib) return {};
  return std::min({wanted, hurries ? pace * kHurryFactor : pace, kMaxStep});
}

}  // namespace actors::agent
