#include "tools/agent/old_balloons.h"

#include <libvirt/virterror.h>

#include <algorithm>

#include "drivers/os/log.h"
#include "tools/agent/files.h"

namespace tools::agent {

using actors::Kib;

namespace {

constexpr reactor::Duration kBetweenReleases{10'000};  // until libvirt shows the new size
constexpr Kib kKeptFree{256 << 10};

// nemuri 1.0 ended each size with this odd number of KiB. People use whole MiB.
bool has_old_balloon(const DomainCounters& domain) {
  constexpr std::int64_t kMark = 692;
  return domain.current < domain.size && domain.current.count % actors::ports::kMib.count == kMark;
}

// These are not part of what QEMU has resident, but the guest cannot fill them a second time.
Kib huge_pages_of(const AgentSettings& settings, const DomainCounters& domain) {
  if (!domain.process) return {};
  const std::string file = settings.proc + '/' + std::to_string(domain.process->pid) + "/status";
  return {value_of(text_of(file), "HugetlbPages:").value_or(0)};
}

}  // namespace

// Each guest may still fill all that it was given.
bool has_room_to_release(const DomainCounters& guest, const DomainList& domains, Kib available) {
  for (const DomainCounters& domain : domains)
    if (domain.process) available -= std::max(domain.current - domain.process->resident, Kib{});
  return has_old_balloon(guest) && guest.size - guest.current + kKeptFree <= available;
}

void OldBalloons::take(const DomainList& domains, Kib available) {
  if (loop_.now() < next_try_) return;
  next_try_ = loop_.now() + kBetweenReleases;
  lacks_room_ = false;
  if (std::ranges::none_of(domains, has_old_balloon)) return;
  for (const DomainCounters& domain : domains)
    available += huge_pages_of(settings_, domain);
  std::vector<const DomainCounters*> ready;
  for (const DomainCounters& domain : domains) {
    if (!has_old_balloon(domain)) continue;
    if (has_room_to_release(domain, domains, available))
      ready.push_back(&domain);
    else
      lacks_room_ = true;
  }
  if (ready.empty()) return;
  const auto later = std::ranges::upper_bound(ready, last_, {}, &DomainCounters::vm);
  const DomainCounters& guest = later == ready.end() ? *ready.front() : **later;
  last_ = guest.vm;
  const auto release = [size = guest.size](virDomainPtr domain) {
    return virDomainSetMemoryFlags(domain, static_cast<unsigned long>(size.count),
                                   VIR_DOMAIN_AFFECT_LIVE);
  };
  libvirt_.change(guest.vm, release, [name = guest.name](const auto& result) {
    drivers::log::info("releasing the balloon of nemuri 1.0 in VM {}: {}", name,
                       result.ok() ? "done" : result.error().detail);
  });
}

}  // namespace tools::agent
