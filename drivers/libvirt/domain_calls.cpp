#include "drivers/libvirt/domain_calls.h"

#include <libvirt/libvirt-qemu.h>
#include <libvirt/virterror.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstdlib>
#include <limits>
#include <optional>

#include "actors/base/text.h"
#include "drivers/job_lock.h"
#include "drivers/libvirt/mapping.h"
#include "drivers/libvirt/snapshot_calls.h"
#include "drivers/pause_mark.h"
#include "drivers/xml/capabilities_xml.h"
#include "drivers/xml/disks_xml.h"
#include "drivers/xml/edits.h"

namespace drivers::libvirt {

using actors::VmId;
using actors::ports::ActCall;
using actors::ports::Blocker;
using actors::ports::BlockerKind;
using actors::ports::Description;
using actors::ports::DomainAct;
using actors::ports::DomainState;
using actors::ports::DomainStatus;
using actors::ports::HostDomains;
using actors::ports::Job;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

constexpr std::string_view kRelinks = "the driver connects again by itself";
constexpr std::chrono::seconds kAbortTakes{3};

bool alive(const Conn& conn) {
  return virConnectIsAlive(conn.get()) == 1;
}

/// Asks libvirt for the statistics of the domain's running job, and owns them.
struct JobStats {
  explicit JobStats(virDomainPtr domain) {
    answered = virDomainGetJobStats(domain, &type, &list, &count, 0) == 0;
  }
  JobStats(const JobStats&) = delete;
  JobStats& operator=(const JobStats&) = delete;
  ~JobStats() { virTypedParamsFree(list, count); }
  int type = VIR_DOMAIN_JOB_NONE;
  virTypedParameterPtr list = nullptr;
  int count = 0;
  bool answered = false;
};

bool job_is_about_to_end(virDomainPtr domain) {
  const JobStats stats{domain};
  return is_about_to_end(stats.list, stats.count);
}

Job reported_job(virDomainPtr domain) {
  const JobStats stats{domain};
  if (stats.answered)
    return stats.type == VIR_DOMAIN_JOB_NONE ? Job::none : to_job(stats.list, stats.count);
  const int code = last_fault().code;
  if (job_lock::means_incoming(code)) return Job::migration;
  return code == VIR_ERR_OPERATION_TIMEOUT ? Job::other : Job::none;
}

// virDomainGetJobStats() needs the job lock, so first ask for the control state, which never waits.
// The state JOB counts as a migration. A lock that stays held counts as Job::other.
Job job_of(virDomainPtr domain) {
  virDomainControlInfo control{};
  if (virDomainGetControlInfo(domain, &control, 0) == 0) {
    if (control.state == VIR_DOMAIN_CONTROL_JOB) return Job::migration;
    if (control.state != VIR_DOMAIN_CONTROL_OK && !job_lock::is_free(domain)) return Job::other;
  }
  return reported_job(domain);
}

std::optional<DomainState> state_of(virDomainPtr domain) {
  int state = 0;
  int reason = 0;
  if (virDomainGetState(domain, &state, &reason, 0) != 0) return std::nullopt;
  return to_state(state, reason);
}

// Saves a call for most domains. A VM that somebody has resumed by hand still has its mark.
bool may_have_pause_mark(int state, int reason) {
  return (state == VIR_DOMAIN_PAUSED && reason == VIR_DOMAIN_PAUSED_USER) ||
         (state == VIR_DOMAIN_RUNNING && reason == VIR_DOMAIN_RUNNING_UNPAUSED);
}

/// What to do with a domain that is starting up. It may be an ordinary start or an incoming
/// migration, and during an ordinary start, libvirt answers that question only at the end.
enum class IfStarting { ask_for_job, assume_migration };

std::optional<DomainStatus> read_once(virDomainPtr domain, IfStarting if_starting) {
  int state = 0;
  int reason = 0;
  virDomainInfo info{};
  if (virDomainGetState(domain, &state, &reason, 0) != 0) return std::nullopt;
  if (virDomainGetInfo(domain, &info) != 0) return std::nullopt;
  DomainStatus out;
  out.vm = id_of(domain);
  out.state = to_state(state, reason);
  if (state == VIR_DOMAIN_PAUSED && reason == VIR_DOMAIN_PAUSED_IOERROR) out.io_error = true;
  out.name = virDomainGetName(domain);
  out.vcpus = info.nrVirtCpu;
  out.max_memory = {to_figure(info.maxMem)};
  if (out.state == DomainState::shut_off) {
    out.shutoff = to_shutoff(reason);
    out.has_memory = virDomainHasManagedSaveImage(domain, 0) == 1;
  } else {
    const unsigned id = virDomainGetID(domain);
    out.domain_id = id == std::numeric_limits<unsigned>::max() ? 0 : id;  // max: it has just ended
    const bool migrates = is_part(out.state) && out.state != DomainState::paused_migrating;
    const bool starts = state == VIR_DOMAIN_PAUSED && reason == VIR_DOMAIN_PAUSED_STARTING_UP;
    const bool assumes_migration = starts && if_starting == IfStarting::assume_migration;
    out.job = migrates || assumes_migration ? Job::migration : job_of(domain);
    if (may_have_pause_mark(state, reason)) out.paused_on = pause_mark::read(domain);
  }
  return out;
}

// None: the domain or the connection is gone. A domain may end between two of our calls. The source
// of a migration would then show its old state without a job, like a second copy of the VM.
std::optional<DomainStatus> look(virDomainPtr domain,
                                 IfStarting if_starting = IfStarting::ask_for_job) {
  auto first = read_once(domain, if_starting);
  const bool rests = first && first->state != DomainState::shut_off && first->job == Job::none;
  return rests && virDomainIsActive(domain) != 1 ? read_once(domain, if_starting) : first;
}

/// The host's UUID in libvirt. Empty: there is none, or libvirt does not answer.
std::string machine_of(const Conn& conn) {
  const auto text = take_text(virConnectGetCapabilities(conn.get()));
  const auto capabilities = text ? xml::read_capabilities(*text) : std::nullopt;
  return capabilities ? capabilities->uuid : std::string{};
}

Error unreachable(std::string_view tried) {
  return failed(Errc::unreachable, tried, last_fault(), kRelinks);
}

Error not_ours(const std::string& tried) {
  return {Errc::refused, tried + ": not done, because nemuri's own migration does not run"};
}

std::string on(std::string_view what, const VmId& vm) {
  return std::string{what} + " VM " + vm.text();
}

}  // namespace

Domain::Domain(const Conn& conn, const VmId& vm)
    : Domain(virDomainLookupByUUIDString(conn.get(), vm.text().c_str())) {}

// The host counts as connected only after this list, so a start that hangs must not delay it.
Result<HostDomains> list(const Conn& conn) {
  const auto domains = all_domains(conn.get(), 0);
  if (!domains) return unreachable("listing domains");
  HostDomains out{machine_of(conn), {}};
  for (const auto& domain : *domains)
    if (auto one = look(domain.get(), IfStarting::assume_migration))
      out.domains.push_back(std::move(*one));
  if (!alive(conn)) return unreachable("looking at all domains");
  std::ranges::sort(out.domains, {}, &DomainStatus::vm);
  return out;
}

Result<DomainStatus> look_up(const Conn& conn, const VmId& vm) {
  const Domain domain{conn, vm};
  if (domain.get() != nullptr && id_of(domain.get()) != vm)
    return Error{Errc::unreachable, on("looking at", vm) + ": the host answers with another VM"};
  if (auto found = domain.get() != nullptr ? look(domain.get()) : std::nullopt) {
    const bool may_start = found->state == DomainState::shut_off;
    if (auto facts = may_start ? read_facts(conn, vm, {}) : std::nullopt)
      found->binding = std::move(facts->requirements.binding);
    return *std::move(found);
  }
  const int code = last_fault().code;
  const bool absent = code == VIR_ERR_NO_DOMAIN || code == VIR_ERR_INVALID_ARG;
  if (!absent) return unreachable(on("looking at", vm));
  DomainStatus none;
  none.vm = vm;
  return none;
}

Result<actors::ports::MigrationProgress> read_progress(const Conn& conn, const VmId& vm) {
  const std::string tried = on("reading the progress of", vm);
  const Domain domain{conn, vm};
  if (domain.get() != nullptr) {
    const JobStats stats{domain.get()};
    if (const auto progress = to_progress(stats.list, stats.count)) return *progress;
  }
  return alive(conn) ? Error{Errc::refused, tried + ": QEMU sends no memory"} : unreachable(tried);
}

std::vector<VmId> unreadable_among(const Conn& conn, const std::vector<VmId>& vms) {
  std::vector<VmId> out;
  if (vms.empty() || job_lock::libvirt_version(conn.get()) < job_lock::kDefinitionNeedsLock)
    return out;
  for (const VmId& vm : vms) {
    const Domain domain{conn, vm};
    if (domain.get() != nullptr && job_lock::definition_would_wait(domain.get())) out.push_back(vm);
  }
  return out;
}

// Do not use the migratable XML: its CPU model may have features that the running guest lacks.
std::optional<xml::DomainFacts> read_facts(const Conn& conn, const VmId& vm,
                                           const std::string& host_cpu) {
  const Domain domain{conn, vm};
  if (domain.get() == nullptr) return std::nullopt;
  const auto text = take_text(virDomainGetXMLDesc(domain.get(), 0));
  return text ? xml::read_domain(*text, host_cpu) : std::nullopt;
}

namespace {

/// `state`: none if there is no such domain.
Result<Description> description_of(const Conn& conn, const VmId& vm, const Domain& domain,
                                   std::optional<DomainState> state) {
  const std::string tried = on("reading the definition of", vm);
  if (state && job_lock::definition_would_wait(domain.get()))
    return Error{Errc::busy, tried + ": libvirt is busy with the VM, or its QEMU hangs"};
  const bool is_off = state == DomainState::shut_off;
  const unsigned flags =
      VIR_DOMAIN_XML_SECURE | (is_off ? VIR_DOMAIN_XML_INACTIVE : VIR_DOMAIN_XML_MIGRATABLE);
  auto text =
      take_text(domain.get() != nullptr ? virDomainGetXMLDesc(domain.get(), flags) : nullptr);
  if (text && text->size() > xml::kMaxDefinitionBytes)
    return reactor::Error{Errc::refused,
                          tried + ": it is longer than 256 KiB; shorten its metadata"};
  if (text) text = xml::without_overlays(*text);
  const bool persistent = text && virDomainIsPersistent(domain.get()) != 0;
  if (text && state && is_part(*state))
    return Description{*text, {}, persistent, xml::summary_of(*text)};
  if (text) {
    const auto snapshots = read_snapshots(domain);
    if (!snapshots.ok()) return snapshots.error();
    return Description{*text, snapshots.value(), persistent, xml::summary_of(*text)};
  }
  const Fault fault = last_fault();
  if (!alive(conn)) return failed(Errc::unreachable, tried, fault, kRelinks);
  return failed(Errc::refused, tried, fault, "is it on this host, and may we read its secrets?");
}

}  // namespace

// The controller saves this definition together with the record of its own migration. If somebody
// else migrates the VM, the next controller would take this migration for nemuri's. So refuse.
Result<Description> describe(const Conn& conn, const VmId& vm) {
  const Domain domain{conn, vm};
  const auto state = domain.get() != nullptr ? state_of(domain.get()) : std::nullopt;
  if (state && runs_here(*state) && job_of(domain.get()) == Job::migration)
    return reactor::Error{Errc::busy, std::string{kMigrates} + ": it is left alone"};
  return description_of(conn, vm, domain, state);
}

Result<Description> describe_at_rest(const Conn& conn, const VmId& vm) {
  const Domain domain{conn, vm};
  return description_of(conn, vm, domain,
                        domain.get() != nullptr ? state_of(domain.get()) : std::nullopt);
}

std::string_view doing(DomainAct act) {
  switch (act) {
    case DomainAct::suspend: return "suspending";
    case DomainAct::unpause: return "resuming";
    case DomainAct::start: return "starting";
    case DomainAct::discard:
    case DomainAct::destroy: return "destroying";
    case DomainAct::undefine: return "removing the definition of";
    case DomainAct::abort: return "aborting the migration of";
    case DomainAct::switch_over: return "switching to postcopy";
    case DomainAct::set_downtime: return "setting the downtime of";
    case DomainAct::shut_down:
    case DomainAct::kill:
    case DomainAct::switch_off: return "stopping";
    case DomainAct::pause_postcopy: break;
  }
  return "stopping the postcopy of";
}

namespace {

constexpr const char* kUnlistedImage =
    "the host has a managed save image with the VM's name, which libvirt does not list; restart "
    "libvirtd or virtqemud there, so that it does";

// libvirt looks for managed save images only when it starts. So it does not list the image that a
// VM left behind when it migrated away, or that somebody has copied here. A start would still load
// or delete that file. Only the question for the image's XML looks at the file itself.
bool has_unlisted_image(virDomainPtr domain) {
  if (virDomainHasManagedSaveImage(domain, 0) != 0) return false;
  if (take_text(virDomainManagedSaveGetXMLDesc(domain, 0))) return true;
  return last_fault().code == VIR_ERR_OPERATION_FAILED;  // the file exists, but is damaged
}

/// Removes the definition of an inactive domain, but keeps its NVRAM and TPM state. libvirt refuses
/// if the domain has snapshots.
int undefine(virDomainPtr domain) {
  if (virDomainIsActive(domain) != 0) return -1;
  constexpr unsigned kFlags = VIR_DOMAIN_UNDEFINE_KEEP_NVRAM | VIR_DOMAIN_UNDEFINE_MANAGED_SAVE;
  if (virDomainUndefineFlags(domain, kFlags | VIR_DOMAIN_UNDEFINE_KEEP_TPM) == 0) return 0;
  const bool before_8_9 = last_fault().code == VIR_ERR_INVALID_ARG;  // libvirt lacks KEEP_TPM
  return before_8_9 ? virDomainUndefineFlags(domain, kFlags) : -1;
}

// The caller has found no managed save image. If one appears now, FORCE_BOOT keeps libvirt from
// loading it, because old memory can destroy the disks.
int boot(virDomainPtr domain) {
  return virDomainCreateWithFlags(domain, VIR_DOMAIN_START_FORCE_BOOT);
}

bool is_paused(virDomainPtr domain, int* reason) {
  int state = 0;
  return virDomainGetState(domain, &state, reason, 0) == 0 && state == VIR_DOMAIN_PAUSED;
}

// After an abort, libvirt resumes the VM even if its owner had paused it. Pause it again before the
// job ends, because a `virsh resume` waits for that end and fails if the VM runs. libvirt may then
// show "migration" as the reason of the pause. If so, resume and pause once more to correct it.
void stay_paused(virDomainPtr domain) {
  const auto end = std::chrono::steady_clock::now() + kAbortTakes;
  const auto in_time = [&] { return std::chrono::steady_clock::now() < end; };
  int reason = 0;
  while (is_paused(domain, &reason) && in_time()) {
  }
  if (virDomainSuspend(domain) != 0) return;
  while (job_of(domain) == Job::migration && in_time()) {
  }
  if (is_paused(domain, &reason) && reason == VIR_DOMAIN_PAUSED_MIGRATION &&
      virDomainResume(domain) == 0)
    virDomainSuspend(domain);
}

int abort_job(virDomainPtr domain, bool paused) {
  const int code = virDomainAbortJobFlags(domain, 0);
  if (code == 0 && paused) stay_paused(domain);
  return code;
}

// Returns why the VM belongs to other software; empty: it does not. libvirt kills a QEMU without
// the job lock, so a kill must not wait for the definition of a stuck VM. Then only the actors'
// check protects the VM, which uses the definition that nemuri read last.
std::string why_managed_by_others(virDomainPtr domain, DomainAct act) {
  const bool steers = act == DomainAct::abort || act == DomainAct::pause_postcopy ||
                      act == DomainAct::suspend || act == DomainAct::set_downtime;
  const bool kills = act == DomainAct::destroy || act == DomainAct::discard ||
                     act == DomainAct::switch_off || act == DomainAct::kill;
  if (steers || (kills && job_lock::definition_would_wait(domain))) return {};
  return why_not_ours(take_text(virDomainGetXMLDesc(domain, 0)).value_or(""));
}

// Returns why the action must not be done now; empty: it may be done. Somebody may have started,
// saved, renamed or migrated the VM since nemuri decided.
std::string why_not(virDomainPtr domain, const ActCall& wanted) {
  if (domain == nullptr) return {};
  const DomainAct act = wanted.act;
  const std::string name = actors::clean_name(virDomainGetName(domain));
  if (wanted.name && name != *wanted.name) return "the VM's name is now " + actors::as_name(name);
  if (std::string why = why_managed_by_others(domain, act); !why.empty()) return why;
  if (act == DomainAct::abort && reported_job(domain) == Job::other)
    return "its job is no migration";  // libvirt would abort any job, for example a save
  if (act == DomainAct::set_downtime && reported_job(domain) != Job::migration)
    return "it does not migrate";  // QEMU would keep the value for the next migration
  if (act == DomainAct::pause_postcopy && job_is_about_to_end(domain))
    return "the migration is about to end, and could not be resumed";
  if (act == DomainAct::unpause && pause_mark::read(domain).value_or(wanted.host) == wanted.host)
    return "no other host has paused the VM";
  if (act == DomainAct::start && virDomainHasManagedSaveImage(domain, 0) != 0)
    return "libvirt may have saved memory of the VM";
  if (act == DomainAct::undefine && virDomainIsActive(domain) != 0) return "the VM runs there";
  if ((act == DomainAct::start || act == DomainAct::undefine) && has_unlisted_image(domain))
    return kUnlistedImage;
  if (act == DomainAct::undefine && virDomainListAllCheckpoints(domain, nullptr, 0) > 0)
    return "libvirt would delete its backup checkpoints";
  if (act != DomainAct::destroy && !stops(act)) return {};
  int reason = 0;
  if (act == DomainAct::destroy && is_paused(domain, &reason) &&
      reason == VIR_DOMAIN_PAUSED_STARTING_UP)
    return "somebody is starting the VM";
  const auto seen = look(domain);
  if (!seen) return {};
  const bool whole = !is_part(seen->state) || is_restored(*seen);
  if (act == DomainAct::destroy) return whole ? "it is a complete copy of the VM" : "";
  if (!whole || seen->job == Job::migration) return "the VM migrates";
  if (act == DomainAct::shut_down && seen->state == DomainState::paused)
    return "the VM is paused, so its guest cannot react";
  if (virDomainIsPersistent(domain) != 0) return {};
  return "libvirt has no permanent definition of it, and would forget it; see `nemuri recover " +
         actors::vm_word(name, wanted.vm) + "`";
}

/// `paused`: somebody has paused the VM during its migration.
int call(virDomainPtr domain, const ActCall& wanted, bool paused) {
  switch (wanted.act) {
    case DomainAct::suspend: return virDomainSuspend(domain);
    case DomainAct::unpause: return pause_mark::resume_and_remove(domain);
    case DomainAct::start: return boot(domain);
    case DomainAct::shut_down: return virDomainShutdown(domain);
    case DomainAct::switch_off:
    case DomainAct::kill:
    case DomainAct::discard:
    case DomainAct::destroy: return virDomainDestroy(domain);
    case DomainAct::undefine: return undefine(domain);
    case DomainAct::abort: return abort_job(domain, paused);
    case DomainAct::pause_postcopy:
      return virDomainAbortJobFlags(domain, VIR_DOMAIN_ABORT_JOB_POSTCOPY);
    case DomainAct::set_downtime:
      return virDomainMigrateSetMaxDowntime(
          domain, static_cast<unsigned long long>(wanted.downtime.count()), 0);
    case DomainAct::switch_over: break;  // see start_postcopy()
  }
  return -1;
}

// virtlockd has an error code for a conflict. QEMU's own locks have none, so only a line of QEMU's
// log shows their conflict. QEMU does not translate that line (block/file-posix.c), and libvirt
// repeats it unchanged. If a later QEMU words it differently, the start fails without a retry.
Errc why_not_started(const Conn& conn, const Fault& fault) {
  if (!alive(conn) || fault.code == VIR_ERR_OPERATION_TIMEOUT) return Errc::outcome_unknown;
  const auto says = [&](const char* words) { return fault.text.contains(words); };
  const bool locked = fault.code == VIR_ERR_RESOURCE_BUSY ||
                      says("Is another process using the image") || says("Failed to lock byte");
  return locked ? Errc::locked : Errc::refused;
}

/// Handles every DomainAct except switch_over.
Result<Unit> change_state(const Conn& conn, const ActCall& wanted, const OwnJob* job) {
  const VmId& vm = wanted.vm;
  const DomainAct act = wanted.act;
  const std::string tried = on(doing(act), vm);
  const Domain domain{conn, vm};
  if (const std::string why = why_not(domain.get(), wanted); !why.empty())
    return Error{Errc::refused, tried + " on this host: not done, because " + why};
  const auto paused = act == DomainAct::abort ? paused_by_somebody(conn, vm) : false;
  if (act == DomainAct::abort && job && !job->may_run) return not_ours(tried);
  if (domain.get() != nullptr && call(domain.get(), wanted, paused.ok() && paused.value()) == 0)
    return Unit{};
  const Fault fault = last_fault();
  if (stops(act) && domain.get() != nullptr && virDomainIsActive(domain.get()) == 0) return Unit{};
  if (!alive(conn) && domain.get() == nullptr)
    return failed(Errc::unreachable, tried, fault, kRelinks);
  if (act == DomainAct::start)
    return failed(why_not_started(conn, fault), tried, fault, "check its definition and its disks");
  const bool unknown = !alive(conn) || fault.code == VIR_ERR_OPERATION_TIMEOUT;
  return failed(unknown ? Errc::outcome_unknown : Errc::refused, tried, fault,
                "look in which state the VM is");
}

}  // namespace

Result<Unit> act(const Conn& conn, const ActCall& wanted, const OwnJob* job) {
  if (wanted.act != DomainAct::switch_over) return change_state(conn, wanted, job);
  const auto result = start_postcopy(conn, wanted.vm, job);
  if (!result.ok()) return result.error();
  if (result.value() == Switch::begun) return Unit{};
  return Error{Errc::refused, "not switched to postcopy: somebody paused the VM"};
}

std::string why_not_ours(const std::string& xml) {
  const auto manager = xml::other_manager(xml);
  return manager ? "the VM is " + *manager + "; use that software" : "";
}

Result<Unit> start(const Conn& conn, const std::string& xml) {
  const Domain domain{virDomainCreateXML(conn.get(), xml.c_str(), 0)};
  if (domain.get() != nullptr) return Unit{};
  const Fault fault = last_fault();
  return failed(why_not_started(conn, fault), "starting a VM from its saved definition", fault,
                "look whether it is there");
}

// Checks the UUID first: libvirt would silently replace a definition with the same name and UUID.
Result<Unit> create(const Conn& conn, const std::string& xml) {
  const auto facts = xml::read_domain(xml);
  if (!facts || Domain{conn, facts->requirements.vm}.get() != nullptr)
    return Error{Errc::refused, "the host has a VM with this UUID already"};
  const Domain domain{virDomainDefineXMLFlags(conn.get(), xml.c_str(), VIR_DOMAIN_DEFINE_VALIDATE)};
  if (domain.get() != nullptr && has_unlisted_image(domain.get()))  // undefine() would delete it
    return Error{Errc::refused,
                 std::string{"the VM is defined, but not started, because "} + kUnlistedImage};
  if (domain.get() != nullptr && boot(domain.get()) == 0) return Unit{};
  const Fault fault = last_fault();
  if (domain.get() != nullptr) undefine(domain.get());
  return failed(why_not_started(conn, fault), "creating the VM", fault,
                "check its definition and its disks");
}

Result<Unit> define(const Conn& conn, const std::string& xml) {
  const auto facts = xml::read_domain(xml);
  const Domain known{conn, facts ? facts->requirements.vm : VmId{}};
  if (!facts || (known.get() != nullptr && virDomainIsPersistent(known.get()) != 0))
    return Error{Errc::refused, "the host defines a VM with this UUID already"};
  const Domain domain{virDomainDefineXML(conn.get(), xml.c_str())};
  if (domain.get() != nullptr) return Unit{};
  const Fault fault = last_fault();
  return failed(alive(conn) ? Errc::refused : Errc::outcome_unknown, "defining the VM", fault,
                "check its definition");
}

// When QEMU stops the VM at the end of a precopy, its status is "finish-migrate", not "paused". The
// question taints the domain, which would forbid its next postcopy. So a running VM is not asked.
Result<bool> paused_by_somebody(const Conn& conn, const VmId& vm) {
  const Domain domain{conn, vm};
  if (const auto state = domain.get() != nullptr ? state_of(domain.get()) : std::nullopt;
      state && executes(*state))
    return false;
  char* answer = nullptr;
  const char* question = R"({"execute":"query-status"})";
  if (domain.get() == nullptr ||
      virDomainQemuMonitorCommand(domain.get(), question, &answer, 0) != 0)
    return failed(Errc::refused, on("asking QEMU for the state of", vm), last_fault(),
                  "taken for QEMU's own stop");
  const auto text = take_text(answer);
  return text && text->contains(R"("paused")");
}

bool has_memory_in_file(const Conn& conn, const VmId& vm) {
  const auto facts = read_facts(conn, vm, {});
  return facts && std::ranges::count(facts->requirements.blockers, BlockerKind::file_memory,
                                     &Blocker::kind) > 0;
}

Result<Switch> start_postcopy(const Conn& conn, const VmId& vm, const OwnJob* job) {
  const std::string tried = on("switching to postcopy", vm);
  if (has_memory_in_file(conn, vm)) {
    if (job) static_cast<void>(change_state(conn, {{}, vm, DomainAct::abort}, job));
    return Error{Errc::refused, tried + ": not done, because some of its memory is in a file"};
  }
  const Domain domain{conn, vm};
  int state = 0;
  int reason = 0;
  if (domain.get() != nullptr && virDomainGetState(domain.get(), &state, &reason, 0) == 0 &&
      to_state(state, reason) == DomainState::paused_migrating)
    return Switch::paused_by_somebody;
  if (job && !job->may_run) return not_ours(tried);
  if (domain.get() != nullptr && virDomainMigrateStartPostCopy(domain.get(), 0) == 0)
    return Switch::begun;
  const Fault fault = last_fault();
  return failed(alive(conn) ? Errc::refused : Errc::unreachable, tried, fault,
                "tried again as long as the migration lives");
}

}  // namespace drivers::libvirt
