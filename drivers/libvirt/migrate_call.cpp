#include "drivers/libvirt/migrate_call.h"

#include <fmt/format.h>
#include <libvirt/virterror.h>

#include "drivers/libvirt/disk_mirror.h"
#include "drivers/libvirt/mapping.h"
#include "drivers/member.h"
#include "reactor/resolver.h"

namespace drivers::libvirt {

using actors::ports::DomainState;
using actors::ports::DomainStatus;
using actors::ports::Job;
using actors::ports::MigrateCall;
using actors::ports::MigrationMode;
using reactor::Errc;
using reactor::Error;
using reactor::Unit;

namespace {

constexpr std::string_view kNotBegun = "the VM was not moved: fix that, then try again";
constexpr std::string_view kLookFirst = "check the VM on both hosts before you try again";
constexpr std::string_view kInFile =
    "the VM now has file-backed memory, so a postcopy would lose it; see `nemuri doctor`";
constexpr std::int64_t kBeforeSwitchMibS = 1;

/// Owns a list of named parameters for libvirt.
class Params {
 public:
  Params() = default;
  ~Params() { virTypedParamsFree(list_, count_); }
  Params(const Params&) = delete;
  Params& operator=(const Params&) = delete;

  void text(const char* name, const std::string& value) {
    if (!value.empty()) virTypedParamsAddString(&list_, &count_, &room_, name, value.c_str());
  }
  void number(const char* name, std::int64_t value) {
    if (value <= 0) return;
    const auto positive = static_cast<unsigned long long>(value);
    virTypedParamsAddULLong(&list_, &count_, &room_, name, positive);
  }
  void small_number(const char* name, std::int64_t value) {
    virTypedParamsAddInt(&list_, &count_, &room_, name, static_cast<int>(value));
  }
  virTypedParameterPtr list() const { return list_; }
  unsigned count() const { return static_cast<unsigned>(count_); }

 private:
  virTypedParameterPtr list_ = nullptr;
  int count_ = 0, room_ = 0;
};

// If the VM is persistent on the source, it becomes persistent on the target, and the source's
// definition is removed.
unsigned flags_of(const MigrateCall& call, MigrateKind kind, virDomainPtr domain) {
  unsigned flags = VIR_MIGRATE_LIVE | VIR_MIGRATE_PEER2PEER;
  if (kind == MigrateKind::resume) flags |= VIR_MIGRATE_POSTCOPY_RESUME | VIR_MIGRATE_POSTCOPY;
  if (may_be_postcopy(call.method.mode)) flags |= VIR_MIGRATE_POSTCOPY;
  if (call.tls) flags |= VIR_MIGRATE_TLS;
  if (call.method.streams > 1) flags |= VIR_MIGRATE_PARALLEL;
  if (call.method.throttle_pct > 0) flags |= VIR_MIGRATE_AUTO_CONVERGE;
  if (call.mirrored) flags |= VIR_MIGRATE_PAUSED;
  // Without synchronous writes, a guest that writes faster than the link would never arrive.
  if (call.mirrored && !call.mirrored->empty())
    flags |= VIR_MIGRATE_NON_SHARED_INC | VIR_MIGRATE_NON_SHARED_SYNCHRONOUS_WRITES;
  if (virDomainIsPersistent(domain) == 1)
    flags |= VIR_MIGRATE_PERSIST_DEST | VIR_MIGRATE_UNDEFINE_SOURCE;
  return flags;
}

// Without a listen address, QEMU listens on all. If a local user has taken the IPv4 port, it goes
// on with IPv6 alone, and that user gets the VM's memory. A name will not do: for a Debian host,
// its own name means 127.0.1.1.
void fill(Params& params, const MigrateCall& call) {
  if (!call.migration_address.empty())
    params.text(VIR_MIGRATE_PARAM_URI, actors::ports::migration_uri(call.migration_address));
  if (reactor::is_address(call.migration_address))
    params.text(VIR_MIGRATE_PARAM_LISTEN_ADDRESS, call.migration_address);
  if (call.tls) params.text(VIR_MIGRATE_PARAM_TLS_DESTINATION, kMigrationPeer);
  const bool at_once = call.method.mode == MigrationMode::postcopy;
  params.number(VIR_MIGRATE_PARAM_BANDWIDTH, at_once ? kBeforeSwitchMibS : call.bandwidth_mib_s);
  if (may_be_postcopy(call.method.mode))
    params.number(VIR_MIGRATE_PARAM_BANDWIDTH_POSTCOPY, call.postcopy_bandwidth_mib_s);
  if (call.method.streams > 1)
    params.small_number(VIR_MIGRATE_PARAM_PARALLEL_CONNECTIONS, call.method.streams);
  if (call.method.throttle_pct == 0) return;
  params.small_number(VIR_MIGRATE_PARAM_AUTO_CONVERGE_INITIAL, call.method.throttle_pct);
  params.small_number(VIR_MIGRATE_PARAM_AUTO_CONVERGE_INCREMENT, actors::ports::kThrottleStepPct);
}

bool stays_at_source(const Conn& conn, const actors::VmId& vm) {
  const auto look = look_up(conn, vm);
  return look.ok() && runs_here(look.value().state) && look.value().job == Job::none;
}

// Says why the VM must not migrate now, for example that it is paused. We check this right before
// the migration, because the VM's state may have changed since the plan.
std::optional<std::string_view> somebody_at_work(const Conn& conn, const MigrateCall& call,
                                                 const DomainStatus& status) {
  if (call.method.paused == true && !waits_for_memory(status, call.source))
    return "it no longer waits for memory";
  if (call.method.paused != true && status.state == DomainState::paused) return "it is paused";
  if (status.job == Job::migration) return kMigrates;
  if (status.job == Job::other) return "somebody saves, copies or backs it up";
  const Domain domain{conn, call.vm};
  if (virDomainListAllCheckpoints(domain.get(), nullptr, 0) > 0)
    return "it has a new checkpoint";  // libvirt would drop it, but refuses a new snapshot itself
  if (virDomainHasManagedSaveImage(domain.get(), 0) == 1)
    return "it has old saved memory, which would stay behind; type `virsh managedsave-remove`";
  return std::nullopt;
}

Error left_alone(std::string_view tried, std::string_view why) {
  return {Errc::busy, fmt::format("{}: {}: it is left alone", tried, why)};
}

// True if somebody began a migration between our check and our call. libvirt's error code for that
// (qemuMigrationJobIsAllowed) has other causes, too. After those, the VM has no migration job.
bool came_second(const Conn& conn, const actors::VmId& vm, const Fault& fault) {
  if (fault.code != VIR_ERR_OPERATION_INVALID) return false;
  const auto look = look_up(conn, vm);
  return look.ok() && runs_here(look.value().state) && look.value().job == Job::migration;
}

// If the owner pauses the VM while the source connects to the target, libvirt refuses a postcopy
// (qemuMigrationSrcBeginPhase), and lets the VM run again. So pause it again. The error code has
// other causes, too. But libvirt gives a VM the state running_canceled only when it ends a pause.
// That state lasts, so it proves a pause only if the VM did not have it `before` our call.
void keep_paused(const Conn& conn, const MigrateCall& call, DomainState before,
                 const Fault& fault) {
  const bool may_be_for_pause =
      may_be_postcopy(call.method.mode) && fault.code == VIR_ERR_ARGUMENT_UNSUPPORTED;
  if (!may_be_for_pause || before == DomainState::running_canceled) return;
  const auto look = look_up(conn, call.vm);
  if (look.ok() && look.value().state == DomainState::running_canceled)
    static_cast<void>(act(conn, {{}, call.vm, actors::ports::DomainAct::suspend}, nullptr));
}

// True if somebody has ended the VM's copy on the target. QEMU has no error code for its own end,
// so this also looks for a line of its log, which no locale translates. The target's events show
// the same, but they may be late.
bool ended_at_target(const Fault& fault) {
  return fault.code == VIR_ERR_NO_DOMAIN || fault.text.contains("terminating on signal 15");
}

// Builds the error for a migration that may have begun. start_postcopy() aborts the migration of a
// VM with file-backed memory. libvirt then says only "canceled by client", so we add the reason.
MigrateEnd failed_later(const Conn& conn, const MigrateCall& call, std::string_view tried,
                        const Fault& fault) {
  const bool stays = stays_at_source(conn, call.vm);
  const bool in_file = stays && fault.code == VIR_ERR_OPERATION_ABORTED &&
                       may_be_postcopy(call.method.mode) && has_memory_in_file(conn, call.vm);
  const Errc code = ended_at_target(fault) ? Errc::vanished : Errc::outcome_unknown;
  MigrateEnd end{failed(code, tried, fault, in_file ? kInFile : kLookFirst), {}};
  if (stays) end.if_no_pass = failed(Errc::refused, tried, fault, in_file ? kInFile : kNotBegun);
  return end;
}

}  // namespace

std::string_view verb_of(MigrateKind kind) {
  return kind == MigrateKind::resume ? "resuming the postcopy of" : "migrating";
}

MigrateEnd migrate(const std::string& source_uri, Owner owner, const MigrateCall& call,
                   MigrateKind kind, OwnJob& job) {
  const auto conn = connect(source_uri, owner);
  if (!conn.ok()) return {conn.error(), {}};
  // The text need not name the VM or the source, because the line in `nemuri tail` does.
  const std::string tried = "migrating to " + call.target_uri;
  const Domain domain{conn.value(), call.vm};
  if (domain.get() == nullptr)
    return {failed(virConnectIsAlive(conn.value().get()) == 1 ? Errc::refused : Errc::unreachable,
                   tried, last_fault(), "nothing was begun: look where the VM is"),
            {}};
  std::optional<DomainState> before;  // none: a resume, or libvirt does not answer
  if (kind == MigrateKind::whole)
    if (const auto look = look_up(conn.value(), call.vm); look.ok()) {
      if (const auto why = somebody_at_work(conn.value(), call, look.value()))
        return {left_alone(tried, *why), {}};
      before = look.value().state;
    }
  Params params;
  fill(params, call);
  std::jthread guard;
  if (call.mirrored) {
    const auto definitions = definitions_for_target(domain.get(), call);
    if (!definitions) return {left_alone(tried, "its disks have changed meanwhile"), {}};
    params.text(VIR_MIGRATE_PARAM_DEST_XML, definitions->running);
    params.text(VIR_MIGRATE_PARAM_PERSIST_XML, definitions->permanent);
    for (const std::string& disk : *call.mirrored)
      params.text(VIR_MIGRATE_PARAM_MIGRATE_DISKS, disk);
    guard = guard_overlays(domain.get(), call);
  }
  const unsigned flags = flags_of(call, kind, domain.get());
  job.may_run = true;
  const int code = virDomainMigrateToURI3(domain.get(), call.target_uri.c_str(), params.list(),
                                          params.count(), flags);
  const Fault fault = last_fault();
  guard = {};
  job.may_run = virConnectIsAlive(conn.value().get()) != 1;
  if (code == 0) return {Unit{}, {}};
  if (kind == MigrateKind::whole && came_second(conn.value(), call.vm, fault))
    return {left_alone(tried, kMigrates), {}};
  if (before) keep_paused(conn.value(), call, *before, fault);
  const auto advice = kind == MigrateKind::resume ? kLookFirst : kNotBegun;
  if (refused_before_start(fault.code)) return {failed(Errc::refused, tried, fault, advice), {}};
  return failed_later(conn.value(), call, tried, fault);
}

}  // namespace drivers::libvirt
