#include "tools/agent/inventory.h"

#include <libvirt/virterror.h>

#include <algorithm>
#include <array>
#include <utility>

#include "drivers/libvirt_objects.h"

namespace tools::agent {

namespace {

bool has_migrated(virDomainPtr domain) {
  int state = 0, reason = 0;
  return virDomainGetState(domain, &state, &reason, 0) == 0 && state == VIR_DOMAIN_RUNNING &&
         reason == VIR_DOMAIN_RUNNING_MIGRATED;
}

}  // namespace

reactor::Result<DomainList> read_domains(virConnectPtr connection) {
  const auto domains = drivers::all_domains(connection, VIR_CONNECT_LIST_DOMAINS_ACTIVE);
  if (!domains) return reactor::Error{reactor::Errc::unreachable, "listing the domains"};
  const auto kib = [](unsigned long count) { return actors::Kib{static_cast<long>(count)}; };
  DomainList list;
  for (const auto& domain : *domains) {
    virDomainInfo info{};
    if (virDomainGetInfo(domain.get(), &info) < 0 && virGetLastErrorCode() != VIR_ERR_NO_DOMAIN)
      return reactor::Error{reactor::Errc::unreachable, "reading a domain"};
    const actors::VmId vm = drivers::id_of(domain.get());
    if (info.maxMem > 0 && info.state != VIR_DOMAIN_SHUTOFF)
      list.push_back({.vm = vm,
                      .name = virDomainGetName(domain.get()),
                      .vcpus = info.nrVirtCpu,
                      .has_migrated = has_migrated(domain.get()),
                      .size = kib(info.maxMem),
                      .current = kib(info.memory),
                      .runs = info.state == VIR_DOMAIN_RUNNING});
  }
  std::ranges::sort(list, {}, &DomainCounters::vm);
  return list;
}

// NOWAIT: if a domain is busy with a job, libvirt leaves out the figures of its monitor instead of
// waiting for the job.
reactor::Result<GuestFigures> read_guest(virDomainPtr domain) {
  std::array<virDomainPtr, 2> list{domain, nullptr};
  virDomainStatsRecordPtr* records = nullptr;
  const int count = virDomainListGetStats(list.data(), VIR_DOMAIN_STATS_INTERFACE, &records,
                                          VIR_CONNECT_GET_ALL_DOMAINS_STATS_NOWAIT);
  const std::unique_ptr<virDomainStatsRecordPtr, void (*)(virDomainStatsRecordPtr*)> owned{
      records, virDomainStatsRecordListFree};
  if (count != 1) return reactor::Error{reactor::Errc::refused, virGetLastErrorMessage()};
  return GuestFigures{drivers::id_of(domain), read_vm_io(**records)};
}

bool InventoryWatch::due(reactor::Instant now, const DomainList& domains) {
  now_ = now;
  std::vector<Mark> seen;
  for (const DomainCounters& domain : domains)
    seen.emplace_back(domain.vm, domain.name, domain.vcpus, domain.size);
  const bool may_be_complete_now = !is_complete_ && has_changed_;
  const bool is_due = asked_ || may_be_complete_now || seen != put_ ||
                      now >= put_at_ + every_ * (has_changed_ ? 1 : stretch());
  if (!is_due || asked_) return is_due;
  asked_ = std::move(seen);
  has_changed_ = false;
  return true;
}

bool InventoryWatch::put(std::vector<actors::ports::InventoryVm> inventory, bool is_complete) {
  is_complete_ = is_complete;
  if (asked_) put_ = *std::exchange(asked_, std::nullopt);
  put_at_ = now_;
  const bool changed = !known_ || inventory != inventory_;
  known_ = true;
  inventory_ = std::move(inventory);
  return changed;
}

}  // namespace tools::agent
