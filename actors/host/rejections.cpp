#include "actors/host/rejections.h"

#include <algorithm>

#include "actors/ports/probe.h"

namespace actors {

namespace {

constexpr reactor::Duration kFirstRecheck{5'000}, kLatestRecheck{120'000};
constexpr reactor::Duration kRepairTime{1'800'000};

auto concerning(const VmId& vm, const std::vector<std::string>& backends) {
  return [&](const Rejection& one) {
    return one.vm == vm || one.backend == ports::kAccessList ||
           (!one.backend.empty() && std::ranges::count(backends, one.backend) > 0);
  };
}

}  // namespace

reactor::Instant Rejection::due() const {
  return checked_at + std::clamp((checked_at - since) / 4, kFirstRecheck, kLatestRecheck);
}

// Each new try costs a wake. A host that is not ready has an alert, so a person can wake it sooner.
reactor::Instant Rejection::expires() const {
  return checked_at + std::chrono::hours{backend.empty() ? 2 : 24};
}

void Rejections::add(Rejection next) {
  const std::vector backends{next.backend};
  if (const Rejection* earlier = against(next.vm, backends)) next.since = earlier->since;
  remove(next.vm, backends);
  const auto place = std::ranges::upper_bound(all_, next.since, {}, &Rejection::since);
  all_.insert(place, std::move(next));
}

void Rejections::remove(const VmId& vm, const std::vector<std::string>& backends) {
  std::erase_if(all_, concerning(vm, backends));
}

const Rejection* Rejections::against(const VmId& vm,
                                     const std::vector<std::string>& backends) const {
  const auto found = std::ranges::find_if(all_, concerning(vm, backends));
  return found == all_.end() ? nullptr : &*found;
}

const Rejection* Rejections::why_not_ready() const {
  const auto found =
      std::ranges::find_if(all_, [](const Rejection& one) { return !one.backend.empty(); });
  return found == all_.end() ? nullptr : &*found;
}

reactor::Instant Rejections::awake_until(reactor::Instant awake_since) const {
  const Rejection* first = why_not_ready();
  return first ? std::max(first->since + kRepairTime, awake_since + kLatestRecheck + kFirstRecheck)
               : reactor::Instant{};
}

}  // namespace actors
