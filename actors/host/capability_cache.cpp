#include "actors/host/capability_cache.h"

#include <algorithm>
#include <utility>

namespace actors {

using reactor::Instant;

const ports::CpuVerdict* CapabilityCache::fit(const CpuId& cpu) const {
  return fits_.contains(cpu) ? &fits_.at(cpu) : nullptr;
}

void CapabilityCache::ask_first(Instant now, ports::InspectCall call) {
  awaited_until_ = now + kPreflightWait;
  open_ = std::move(call);
}

void CapabilityCache::ask(const VmId& vm) {
  if (std::ranges::count(open().vms, vm) == 0) open().vms.push_back(vm);
}

void CapabilityCache::ask(const std::vector<ports::GuestCpu>& cpus) {
  std::ranges::copy(cpus, std::back_inserter(open().cpus));
}

// Saved memory on a host keeps its VM from moving there. So does a transient domain that is shut
// off. libvirt also lists a VM for a moment after it has left, which blocks its name. libvirt sends
// no event when any of these go.
Instant CapabilityCache::refresh(Instant now, const std::set<VmId>& unread,
                                 std::ptrdiff_t inactive) {
  constexpr Duration kEvery{30'000};
  const auto blocks = [](const ports::DefinedDomain& one) { return one.saved || !one.persistent; };
  const bool blocked =
      last_ && (std::ssize(last_->defined) > std::max(inactive, std::ptrdiff_t{0}) ||
                std::ranges::any_of(last_->defined, blocks));
  if (last_ && !blocked && unread.empty()) return Instant::max();
  if (const Instant at = blocked ? refresh_at_ : std::max(refresh_at_, send_at_); now < at)
    return at;
  open();
  for (const VmId& vm : unread)
    ask(vm);
  return refresh_at_ = now + kEvery;
}

ports::InspectCall CapabilityCache::take_call(Instant now, const HostId& host) {
  constexpr Duration kTimeout{15'000};
  send_at_ = now + kTimeout;
  open().host = host;
  return *std::exchange(open_, std::nullopt);
}

bool CapabilityCache::learn(const ports::Inspection& inspection) {
  if (last_) last_->free = inspection.capabilities.free;  // it never forbids a migration
  bool changed = std::exchange(last_, inspection.capabilities) != inspection.capabilities;
  for (const ports::CpuVerdict& verdict : inspection.fits)
    changed |= std::exchange(fits_[verdict.cpu], verdict) != verdict;
  return changed;
}

void CapabilityCache::call_ended(Instant now, std::size_t bytes) {
  constexpr std::size_t kBytesPerMs = 256;
  if (!open_) awaited_until_ = {};
  send_at_ = now + Duration{bytes / kBytesPerMs};
}

void CapabilityCache::keep_only(const std::set<CpuId>& cpus) {
  std::erase_if(fits_, [&](const auto& known) { return !cpus.contains(known.first); });
}

}  // namespace actors
