#include "tools/agent/inventory.h"

#include <algorithm>
#include <array>
#include <utility>

#include "drivers/libvirt_objects.h"
#include "tools/base/wall_clock.h"

namespace tools::agent {

namespace {

constexpr unsigned kGroups = VIR_DOMAIN_STATS_STATE | VIR_DOMAIN_STATS_CPU_TOTAL |
                             VIR_DOMAIN_STATS_BALLOON | VIR_DOMAIN_STATS_VCPU;
// NOWAIT: if a domain is busy with a job, libvirt leaves out the figures of its monitor instead of
// waiting for the job.
constexpr unsigned kFlags =
    VIR_CONNECT_GET_ALL_DOMAINS_STATS_ACTIVE | VIR_CONNECT_GET_ALL_DOMAINS_STATS_NOWAIT;

std::optional<std::int64_t> number(const virDomainStatsRecord& record, const std::string& name) {
  unsigned long long big = 0;
  if (virTypedParamsGetULLong(record.params, record.nparams, name.c_str(), &big) == 1)
    return static_cast<std::int64_t>(std::min<unsigned long long>(big, INT64_MAX));
  unsigned int small = 0;
  if (virTypedParamsGetUInt(record.params, record.nparams, name.c_str(), &small) == 1) return small;
  return std::nullopt;
}

bool has_migrated(const virDomainStatsRecord& record) {
  int state = 0, reason = 0;
  virTypedParamsGetInt(record.params, record.nparams, "state.state", &state);
  virTypedParamsGetInt(record.params, record.nparams, "state.reason", &reason);
  return state == VIR_DOMAIN_RUNNING && reason == VIR_DOMAIN_RUNNING_MIGRATED;
}

// QEMU stamps a report with the whole second, and repeats it until the next one comes.
actors::agent::GuestReading guest_of(const virDomainStatsRecord& record,
                                     const DomainCounters& domain) {
  actors::agent::GuestReading out{
      domain.vm,
      domain.max_memory,
      {number(record, "balloon.current").value_or(domain.max_memory.count)},
      domain.memory};
  const auto usable = number(record, "balloon.usable"),
             at_s = number(record, "balloon.last-update");
  if (!usable || at_s <= 0) return out;
  out.usable = std::min(actors::Kib{*usable}, out.size);
  out.age = std::max<reactor::Duration>(wall_clock() - std::chrono::seconds{*at_s}, {});
  return out;
}

DomainCounters counters_of(const virDomainStatsRecord& record) {
  DomainCounters counters;
  counters.vm = drivers::id_of(record.dom);
  counters.name = virDomainGetName(record.dom);
  counters.vcpus = static_cast<std::int32_t>(number(record, "vcpu.current").value_or(0));
  counters.max_memory = {number(record, "balloon.maximum").value_or(0)};
  counters.memory = {number(record, "balloon.rss").value_or(0)};  // missing while the VM is busy
  if (const auto nanoseconds = number(record, "cpu.time")) counters.cpu_us = *nanoseconds / 1'000;
  counters.has_migrated = has_migrated(record);
  counters.guest = guest_of(record, counters);
  return counters;
}

}  // namespace

reactor::Result<DomainList> read_counters(virConnectPtr connection) {
  virDomainStatsRecordPtr* records = nullptr;
  const int count = virConnectGetAllDomainStats(connection, kGroups, &records, kFlags);
  if (count < 0)
    return reactor::Error{reactor::Errc::unreachable, "reading the domains' statistics"};
  DomainList list;
  for (int i = 0; i < count; ++i)
    list.push_back(counters_of(*records[i]));
  virDomainStatsRecordListFree(records);
  std::ranges::sort(list, {}, &DomainCounters::vm);
  return list;
}

bool InventoryWatch::due(reactor::Instant now, const DomainList& domains) {
  now_ = now;
  std::vector<Mark> seen;
  for (const DomainCounters& domain : domains)
    seen.emplace_back(domain.vm, domain.name, domain.vcpus, domain.max_memory);
  const bool is_due = seen != put_ || now >= put_at_ + every_;
  if (is_due && !asked_) asked_ = std::move(seen);
  return is_due;
}

bool InventoryWatch::put(std::vector<actors::ports::InventoryVm> inventory) {
  if (asked_) put_ = *std::exchange(asked_, std::nullopt);
  put_at_ = now_;
  const bool changed = !known_ || inventory != inventory_;
  known_ = true;
  inventory_ = std::move(inventory);
  return changed;
}

}  // namespace tools::agent
