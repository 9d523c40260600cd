#include "tools/agent/local_libvirt.h"

#include <libvirt/virterror.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

#include "drivers/job_lock.h"
#include "drivers/libvirt_objects.h"
#include "drivers/xml/capabilities_xml.h"
#include "drivers/xml/disks_xml.h"
#include "tools/agent/autostart.h"
#include "tools/agent/inspection.h"
#include "tools/agent/processes.h"

namespace tools::agent {

namespace {

using namespace std::chrono_literals;
using actors::ports::InventoryVm;
using actors::ports::Probe;
using actors::ports::ProbeResult;
using reactor::Duration;
using reactor::Errc;
using reactor::Error;
using reactor::Result;

// A pause flushes the VM's disks, so a change may take longer than a read.
constexpr Duration kReadLimit = 2s, kChangeLimit = 5s;
// Together they leave libvirtd four of its 20 threads. Only figures are read from every QEMU.
constexpr std::size_t kMaxLateFigures = 8, kMaxLateDefinitions = 4, kMaxLateChanges = 4;
constexpr std::size_t kProbesAtOnce = 4, kProbesWaiting = 16;
constexpr std::size_t kChangesAtOnce = 2, kChangesWaiting = 4'096;

// On the target, an incoming precopy looks like a postcopy that has not switched yet. Only the
// source shows the difference, and the controller has checked the source. A postcopy that libvirt
// reports as failed also counts, because its QEMU may not have noticed the failure.
bool waits_for_source(virDomainPtr domain) {
  int state = 0, reason = 0;
  if (virDomainGetState(domain, &state, &reason, 0) < 0) return false;
  const bool runs =
      reason == VIR_DOMAIN_RUNNING_POSTCOPY || reason == VIR_DOMAIN_RUNNING_POSTCOPY_FAILED;
  return (state == VIR_DOMAIN_RUNNING && runs) ||
         (state == VIR_DOMAIN_PAUSED && reason == VIR_DOMAIN_PAUSED_MIGRATION);
}

std::string resident(virDomainPtr domain) {
  const std::string name = virDomainGetName(domain);
  int state = 0, reason = 0;
  if (virDomainGetState(domain, &state, &reason, 0) < 0) return name + " is here";
  if (state == VIR_DOMAIN_RUNNING) return name + " runs here";
  if (state != VIR_DOMAIN_PAUSED) return name + " is here";
  if (reason == VIR_DOMAIN_PAUSED_MIGRATION) return name + " is arriving or leaving";
  if (reason == VIR_DOMAIN_PAUSED_POSTCOPY || reason == VIR_DOMAIN_PAUSED_POSTCOPY_FAILED)
    return name + " still has pages here (postcopy)";
  return name + " is paused here";
}

// Returns the host's UUID. If neither the firmware nor libvirtd.conf sets one, libvirt makes a new
// one at each start.
std::string read_machine(virConnectPtr connection) {
  const auto capabilities = drivers::xml::read_capabilities(
      drivers::take_text(virConnectGetCapabilities(connection)).value_or(""));
  return capabilities ? capabilities->uuid : std::string{};
}

Result<Definitions> definitions_of(virDomainPtr domain) {
  if (drivers::job_lock::definition_would_wait(domain))
    return Error{Errc::busy, "libvirt is busy with the VM, or its QEMU hangs"};
  const auto read = [&](unsigned flags) {
    return drivers::xml::without_overlays(
        drivers::take_text(virDomainGetXMLDesc(domain, flags)).value_or(""));
  };
  return Definitions{read(0), read(VIR_DOMAIN_XML_INACTIVE)};
}

std::vector<std::string> external_snapshots_of(virDomainPtr domain) {
  virDomainSnapshotPtr* array = nullptr;
  const int count = virDomainListAllSnapshots(domain, &array, VIR_DOMAIN_SNAPSHOT_LIST_EXTERNAL);
  std::vector<std::string> out;
  for (int i = 0; i < count; ++i) {
    const drivers::Owned<virDomainSnapshot> one{array[i], virDomainSnapshotFree};
    out.push_back(drivers::take_text(virDomainSnapshotGetXMLDesc(one.get(), 0)).value_or(""));
  }
  std::free(array);  // NOLINT(cppcoreguidelines-no-malloc): libvirt's malloc
  return out;
}

// What libvirt tells about a VM without its job lock. None: the VM has ended.
std::optional<InventoryVm> name_and_size_of(virDomainPtr domain) {
  virDomainInfo info{};
  if (virDomainGetInfo(domain, &info) < 0) return std::nullopt;
  return InventoryVm{.vm = drivers::id_of(domain),
                     .name = virDomainGetName(domain),
                     .vcpus = info.nrVirtCpu,
                     .max_memory = {static_cast<std::int64_t>(info.maxMem)},
                     .unmovable = {}};
}

/// Adds the VMs that are shut off, and the images of other hosts.
VmUses with_other_uses(virConnectPtr connection, UseFinder finder) {
  if (const auto domains = drivers::all_domains(connection, VIR_CONNECT_LIST_DOMAINS_INACTIVE))
    for (const auto& domain : *domains)
      finder.look_at(drivers::id_of(domain.get()),
                     {"", drivers::take_text(virDomainGetXMLDesc(domain.get(), 0)).value_or("")});
  finder.look_at_other_images();
  return finder.take();
}

Result<std::vector<std::string>> read_residents(virConnectPtr connection) {
  const auto domains = drivers::all_domains(connection, VIR_CONNECT_LIST_DOMAINS_ACTIVE);
  if (!domains) return Error{Errc::unreachable, "listing the domains"};
  std::vector<std::string> residents;
  for (const auto& domain : *domains)
    residents.push_back(resident(domain.get()));
  return residents;
}

Result<std::string> read_waiting(virConnectPtr connection, const actors::VmId& vm) {
  const drivers::Owned<virDomain> domain{virDomainLookupByUUIDString(connection, vm.text().c_str()),
                                         virDomainFree};
  if (!domain && virGetLastErrorCode() == VIR_ERR_NO_DOMAIN)
    return Error{Errc::refused, "it is not here"};
  if (!domain) return Error{Errc::unreachable, "looking for a domain"};
  if (waits_for_source(domain.get())) return std::string{virDomainGetName(domain.get())};
  return Error{Errc::refused, resident(domain.get()) + ", and waits for no source"};
}

}  // namespace

// Without an error function, libvirt prints errors on stderr. We return them as results.
LocalLibvirt::LocalLibvirt(reactor::Loop& loop, const AgentSettings& settings)
    : loop_(loop),
      host_(settings.host),
      connection_(settings.libvirt),
      figure_calls_(connection_, kReadLimit, kMaxLateFigures),
      definition_calls_(connection_, kReadLimit, kMaxLateDefinitions),
      change_calls_(connection_, kChangeLimit, kMaxLateChanges),
      prober_(settings, [this](virConnectPtr stale) { connection_.retire(stale); }),
      domains_(loop),
      guests_(loop),
      inventory_(loop),
      residents_(loop),
      waiting_(loop),
      starts_(loop),
      probes_(loop, kProbesAtOnce, kProbesWaiting),
      changes_(loop, kChangesAtOnce, kChangesWaiting),
      measurements_(loop, 1, kChangesWaiting) {
  virInitialize();
  virSetErrorFunc(nullptr, [](void*, virErrorPtr) {});
}

void LocalLibvirt::domains(Duration limit, Done<DomainList> done) {
  ask<DomainList>(domains_, limit, read_domains, std::move(done));
}

void LocalLibvirt::guests(std::vector<actors::VmId> vms, Duration limit,
                          Done<std::vector<GuestFigures>> done) {
  const auto call = [this, vms = std::move(vms)](virConnectPtr /*connection*/) {
    std::vector<GuestFigures> out;
    for (const actors::VmId& vm : vms)
      if (const auto figures = figure_calls_.run<GuestFigures>(vm, read_guest); figures.ok())
        out.push_back(figures.value());
    return out;
  };
  ask<std::vector<GuestFigures>>(guests_, limit, call, std::move(done));
}

void LocalLibvirt::inventory(Duration limit, Done<Inventory> done) {
  const auto call = [this](virConnectPtr connection) { return read_inventory(connection); };
  ask<Inventory>(inventory_, limit, call, std::move(done));
}

// A stuck VM must stay in the list, because the controller concludes from it where a VM may run.
Result<Inventory> LocalLibvirt::read_inventory(virConnectPtr connection) {
  Inventory out;
  out.autostart = pending_autostart(connection, prober_.settings().state_dir);
  out.machine = read_machine(connection);
  const auto domains = drivers::all_domains(connection, VIR_CONNECT_LIST_DOMAINS_ACTIVE);
  if (!domains) return Error{Errc::unreachable, "listing the domains"};
  Inspection inspection{prober_, connection};
  UseFinder finder{prober_.settings()};
  for (const auto& domain : *domains) {
    const auto read = current_or_kept_definitions(domain.get());
    if (!read.ok() && read.error().code == Errc::unreachable)
      return Error{Errc::unreachable, "reading the definitions"};
    if (!read.ok()) {
      if (auto vm = name_and_size_of(domain.get())) out.vms.push_back(*std::move(vm));
      out.is_complete = false;
      continue;
    }
    const Definitions& definitions = read.value();
    auto vm = inspection.summary(definitions);
    if (!vm) continue;  // it has ended meanwhile
    finder.look_at(vm->vm, definitions);
    if (freezes_.was_frozen(domain.get()))
      freezes_.ask(domain.get(), definitions.running, out.uses);
    out.vms.push_back(*std::move(vm));
  }
  std::ranges::move(with_other_uses(connection, std::move(finder)), std::back_inserter(out.uses));
  std::ranges::sort(out.vms, {}, &InventoryVm::vm);
  std::erase_if(kept_, [&](const auto& kept) {
    return !std::ranges::binary_search(out.vms, kept.first, {}, &InventoryVm::vm);
  });
  out.services = other_services(prober_.settings());
  out.storage = local_storage(prober_);
  return out;
}

Result<Definitions> LocalLibvirt::current_or_kept_definitions(virDomainPtr domain) {
  const actors::VmId vm = drivers::id_of(domain);
  const unsigned domain_id = virDomainGetID(domain);
  auto current = definition_calls_.run<Definitions>(vm, definitions_of);
  if (current.ok()) kept_[vm] = {domain_id, current.value()};
  if (current.ok() || current.error().code != Errc::busy) return current;
  const auto kept = kept_.find(vm);
  if (kept == kept_.end() || kept->second.domain_id != domain_id) return current;
  return kept->second.definitions;
}

// A migration follows a probe, so a kept definition is not good enough here.
Result<ProbeResult> LocalLibvirt::answer_probe(virConnectPtr connection, const Probe& probe) {
  // After a restart of libvirtd, only a call shows that the connection is dead.
  if (virConnectNumOfDomains(connection) < 0)
    return Error{Errc::unreachable, "counting the domains"};
  if (!probe.vm) return ProbeResult{.resources = prober_.answer(connection, probe)};
  const drivers::Owned<virDomain> domain{
      virDomainLookupByUUIDString(connection, probe.vm->text().c_str()), virDomainFree};
  if (!domain) return ProbeResult{.unmovable = virGetLastErrorMessage()};
  auto read = definition_calls_.run<Definitions>(*probe.vm, definitions_of);
  if (!read.ok()) return Error{Errc::busy, read.error().detail};
  Definitions definitions = std::move(read).value();
  definitions.snapshots = external_snapshots_of(domain.get());
  ProbeResult out = Inspection{prober_, connection}.all_of(definitions);
  UseFinder finder{prober_.settings()};
  finder.look_at(*probe.vm, definitions);
  out.uses = finder.take();
  freezes_.ask(domain.get(), definitions.running, out.uses);
  return out;
}

void LocalLibvirt::start_unmanaged(bool last_try, Duration limit, Done<bool> done) {
  const auto call = [this, last_try](virConnectPtr connection) -> Result<bool> {
    return agent::start_unmanaged(connection, prober_.settings().state_dir, last_try);
  };
  ask<bool>(starts_, limit, call, std::move(done));
}

void LocalLibvirt::probe(const Probe& probe, const Done<ProbeResult>& done) {
  const Call<ProbeResult> call = [this, probe](virConnectPtr connection) {
    return answer_probe(connection, probe);
  };
  if (probes_.submit([this, call] { return answer(call); }, done)) return;
  loop_.post([done] { done(Error{Errc::busy, "too many probes are waiting"}); });
}

// During most jobs, a change would wait for 30 s and then fail. libvirt allows a client only five
// open calls.
bool allows_changes(virDomainPtr domain) {
  virDomainControlInfo control{};
  if (virDomainGetControlInfo(domain, &control, 0) < 0 || control.state == VIR_DOMAIN_CONTROL_OK)
    return true;
  constexpr unsigned long long kMonitorHangsMs = 1'000;
  if (control.state != VIR_DOMAIN_CONTROL_JOB && control.stateTime > kMonitorHangsMs) return false;
  virTypedParameterPtr figures = nullptr;
  int type = 0, count = 0, operation = 0;
  if (virDomainGetJobStats(domain, &type, &figures, &count, 0) < 0) return false;
  virTypedParamsGetInt(figures, count, VIR_DOMAIN_JOB_OPERATION, &operation);
  virTypedParamsFree(figures, count);
  return type == VIR_DOMAIN_JOB_NONE || operation == VIR_DOMAIN_JOB_OPERATION_BACKUP;
}

void LocalLibvirt::change(const actors::VmId& vm, std::function<int(virDomainPtr)> act,
                          const Done<reactor::Unit>& done) {
  const auto change = [act = std::move(act)](virDomainPtr domain) -> Result<reactor::Unit> {
    if (!allows_changes(domain)) return Error{Errc::refused, "it has a job"};
    if (act(domain) == 0) return reactor::Unit{};
    return Error{Errc::refused, virGetLastErrorMessage()};
  };
  const auto call = [this, vm, change] { return change_calls_.run<reactor::Unit>(vm, change); };
  if (changes_.submit(call, done)) return;
  loop_.post([done] { done(Error{Errc::busy, "too many changes are waiting"}); });
}

void LocalLibvirt::measure(const actors::VmId& vm,
                           std::function<Result<actors::Kib>(virDomainPtr)> step,
                           const Done<actors::Kib>& done) {
  const auto call = [this, vm, step = std::move(step)] {
    return figure_calls_.run<actors::Kib>(vm, step);
  };
  if (measurements_.submit(call, done)) return;
  loop_.post([done] { done(Error{Errc::busy, "too many measurements are waiting"}); });
}

void LocalLibvirt::residents(Duration limit, Done<std::vector<std::string>> done) {
  ask<std::vector<std::string>>(residents_, limit, read_residents, std::move(done));
}

void LocalLibvirt::uses(Duration limit, Done<VmUses> done) {
  const auto call = [this](virConnectPtr connection) -> Result<VmUses> {
    return with_other_uses(connection, UseFinder{prober_.settings()});
  };
  ask<VmUses>(residents_, limit, call, std::move(done));
}

void LocalLibvirt::waiting(const actors::VmId& vm, Duration limit, Done<std::string> done) {
  const auto call = [vm](virConnectPtr connection) { return read_waiting(connection, vm); };
  ask<std::string>(waiting_, limit, call, std::move(done));
}

// `done` runs for whichever comes first, the result or the time limit. The second one is ignored.
template <class T>
void LocalLibvirt::ask(Lane& lane, Duration limit, Call<T> call, Done<T> done) {
  if (lane.busy) {
    loop_.post([done = std::move(done)] {
      done(Error{Errc::busy, "libvirt has not answered an earlier question yet"});
    });
    return;
  }
  const int number = ++lane.asked;
  const auto tell = [&lane, number, done](const Result<T>& result) {
    if (std::exchange(lane.answered, number) != number) done(result);
  };
  lane.busy = lane.pool.submit([this, call = std::move(call)] { return answer(call); },
                               [&lane, tell](const Result<T>& result) {
                                 lane.busy = false;
                                 tell(result);
                               });
  INVARIANT(lane.busy);
  loop_.after(limit, [&lane, number, tell, limit] {
    if (lane.asked != number) return;
    tell(Error{Errc::busy, "libvirt did not answer in " + std::to_string(limit.count()) + " ms"});
  });
}

template <class T>
Result<T> LocalLibvirt::answer(const Call<T>& call) {
  const auto connection = connection_.get();
  if (!connection.ok()) return connection.error();
  auto result = call(connection.value().get());
  if (result.ok() || result.error().code != Errc::unreachable) return result;
  return connection_.failed(result.error().detail);
}

}  // namespace tools::agent
