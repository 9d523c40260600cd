#include "tools/agent/dirty_meters.h"

#include <libvirt/virterror.h>

#include "drivers/libvirt_objects.h"
#include "drivers/xml/domain_xml.h"

namespace tools::agent {

using actors::Kib;
using actors::VmId;
using actors::agent::DirtyMeter;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

namespace {

// QEMU reads random pages. In shared memory, that would allocate those that the guest never used.
Result<Kib> start_measuring(virDomainPtr domain, std::chrono::seconds period) {
  const auto facts =
      drivers::xml::read_domain(drivers::take_text(virDomainGetXMLDesc(domain, 0)).value_or(""));
  if (!facts || facts->requirements.fills_memory.value_or(false) ||
      std::ranges::count(facts->requirements.blockers, actors::ports::BlockerKind::file_memory,
                         &actors::ports::Blocker::kind) > 0 ||
      !allows_changes(domain) ||
      virDomainStartDirtyRateCalc(domain, static_cast<int>(period.count()), 0) < 0)
    return Error{Errc::refused, "not measured"};
  return Kib{};
}

Result<Kib> read_measured(virDomainPtr domain, std::chrono::seconds period) {
  std::array<virDomainPtr, 2> list{domain, nullptr};
  virDomainStatsRecordPtr* records = nullptr;
  int status = 0, seconds = 0;
  long long mib_s = -1;
  if (virDomainListGetStats(list.data(), VIR_DOMAIN_STATS_DIRTYRATE, &records,
                            VIR_CONNECT_GET_ALL_DOMAINS_STATS_NOWAIT) == 1) {
    const auto& [ignored, figures, count] = **records;
    virTypedParamsGetInt(figures, count, "dirtyrate.calc_status", &status);
    virTypedParamsGetInt(figures, count, "dirtyrate.calc_period", &seconds);
    virTypedParamsGetLLong(figures, count, "dirtyrate.megabytes_per_second", &mib_s);
  }
  virDomainStatsRecordListFree(records);
  if (status != VIR_DOMAIN_DIRTYRATE_MEASURED || seconds != period.count() || mib_s < 0)
    return Error{Errc::refused, "not measured"};
  return actors::ports::kMib * std::min(mib_s, 1LL << 24) * seconds;
}

}  // namespace

void DirtyMeters::complete(actors::ports::HostSample& sample) {
  std::map<VmId, DirtyMeter> before = std::exchange(meters_, {});
  for (actors::ports::VmSample& vm : sample.vms) {
    DirtyMeter& meter = meters_[vm.vm] = before[vm.vm];
    vm.writes = meter.writes();
    if (vm.guest.swapped > vm.use.memory / 64) continue;  // QEMU would read pages from swap
    const DirtyMeter::Action action = meter.step(loop_.now(), vm.use.cpu);
    if (action == DirtyMeter::Action::none) continue;
    const bool reads = action == DirtyMeter::Action::read;
    const auto period = std::chrono::duration_cast<std::chrono::seconds>(meter.period());
    libvirt_.measure(
        vm.vm,
        [=](virDomainPtr domain) {
          return (reads ? read_measured : start_measuring)(domain, period);
        },
        [this, reads, id = vm.vm](const Result<Kib>& result) {
          if (reads || !result.ok())
            take(id, result.ok() ? std::optional{result.value()} : std::nullopt);
        });
  }
}

void DirtyMeters::take(const VmId& vm, std::optional<Kib> changed) {
  if (const auto meter = meters_.find(vm); meter != meters_.end())
    meter->second.take(loop_.now(), changed);
}

}  // namespace tools::agent
