#include "drivers/sim/swapped_memory.h"

#include <algorithm>

namespace drivers::sim {

namespace {

Kib unused(const GuestMemory& guest) {
  return guest.touched() - guest.used();
}

Kib share(Kib amount, Kib part, Kib whole) {
  constexpr std::int64_t kAll = 1 << 16;
  return whole > Kib{} ? amount * (std::min(part, whole).count * kAll / whole.count) / kAll : Kib{};
}

}  // namespace

void SwappedMemory::take(Kib amount, std::int64_t wrong_pct, const GuestMemory& guest) {
  const Kib cold_in_ram = std::max(unused(guest) - cold(), Kib{});
  const Kib hot_in_ram = std::max(guest.used() - due_, Kib{});
  due_ += std::max(std::min(amount * wrong_pct / 100, hot_in_ram), amount - cold_in_ram);
  size_ += amount;
}

// Half of the growth returns to the pages that the guest has used last, and those leave RAM last.
// The other half goes to any of its cold pages.
void SwappedMemory::grow(Kib amount, const GuestMemory& before) {
  amount = std::min(amount, unused(before));
  const Kib cold_in_ram = unused(before) - cold();
  due_ +=
      std::min(std::max(share(amount / 2, cold(), unused(before)), amount - cold_in_ram), cold());
}

void SwappedMemory::churn(Kib amount, const GuestMemory& guest) {
  due_ += std::min(share(amount, cold(), unused(guest)), cold());
}

// Nobody knows which pages the guest will ask for next.
void SwappedMemory::fetch(Kib amount) {
  amount = std::min(amount, size_);
  due_ -= share(due_, amount, size_);
  size_ -= amount;
  due_ = std::min(due_, size_);
}

std::int64_t SwappedMemory::serve_faults_us(const SwapDisk& disk) {
  constexpr std::int64_t kSecondUs = 1'000'000;
  const Kib read = std::min(due_, disk.faults_s());
  due_ -= read;
  size_ -= read;
  const std::int64_t waited = read.count * kSecondUs / disk.faults_s().count;
  stall_us_ += waited;
  return waited;
}

}  // namespace drivers::sim
