#include "actors/views/status.h"

#include "actors/base/text.h"
#include "actors/policy/rules.h"
#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/local_disks.h"
#include "actors/pool/memory.h"
#include "actors/pool/migration_facts.h"
#include "actors/pool/quorum.h"
#include "actors/pool/reachability.h"
#include "actors/pool/vm_lookup.h"

namespace actors {

using api::Wait;
using reactor::Instant;

namespace {

// A client refuses a status with a number out of range. One false host must not cause that.
std::int64_t bounded(std::int64_t number) {
  return std::clamp<std::int64_t>(number, 0, kMaxAmount);
}

template <class Tag>
Amount<Tag> bounded(Amount<Tag> amount) {
  return {bounded(amount.count)};
}

// The last samples of a host that is not awake are old.
api::Usage usage_on(const Host& host, std::optional<Mcores> cpu, Mcores cpu_wait, ports::Io io) {
  if (host.actor.state() != HostState::awake) return {};
  api::Usage out{.cpu_wait = bounded(cpu_wait)};
  if (cpu) out.cpu = bounded(*cpu);
  for (const ports::IoKind& kind : ports::kIoKinds)
    io.*kind.field = bounded(io.*kind.field);
  if (io != ports::Io{}) out.io = io;
  return out;
}

api::WakeMethod wake_method_status(const WakeMethodRecord& method) {
  const auto pct =
      method.tried > 0 ? std::optional{method.woke * 100 / method.tried} : std::nullopt;
  return {{method.tried, method.woke, pct, method.took.percentile(50), method.took.percentile(95)},
          method.name};
}

api::HostPower power_status(Instant now, const Pool& pool, const Host& host) {
  const HostRecord& record = host.actor.record();
  api::HostPower out{{record.tried(), record.woken(), record.reliability_pct(),
                      record.wake_times().percentile(50), record.wake_times().percentile(95)}};
  out.may_sleep = host.actor.may_sleep();
  if (const std::string duties = host.actor.duties(); !duties.empty()) out.duties = duties;
  out.sleep_mode = host.actor.profile().mode;
  out.alarm_works = record.alarm_works();
  out.wake_tested = record.proven(now, pool.settings.power);
  if (record.woke_at()) out.woke_ago = now - *record.woke_at();
  out.sleeps = record.sleeps();
  out.reserve = host.reserve;
  for (const WakeMethodRecord& method : record.methods())
    out.wake_methods.push_back(wake_method_status(method));
  return out;
}

std::optional<Duration> time_left(Instant now, std::optional<Instant> until) {
  return until ? std::optional{*until - now} : std::nullopt;
}

std::optional<Wait> host_waits(Instant now, const Pool& pool, const Host& host) {
  const HostActor& actor = host.actor;
  const bool powers_off = actor.profile().powers_off();
  if (const auto doubt = why_may_be_on(host)) return wait_of(now, *doubt);
  if (actor.record().is_dead())
    return wait_of(now, {ReasonCode::declared_dead, {}, host.name().text});
  const auto is_old = [&](const VmId& vm) {
    return pool.inventory.at(vm).on(host.name()).is_old();
  };
  if (actor.in_maintenance() && actor.connected() && !actor.record().maintenance_until() &&
      std::ranges::any_of(host.copies->all, is_old))
    return Wait{"`nemuri recover " + host.name().text + "`, for its outdated definitions"};
  if (actor.in_maintenance())
    return Wait{"its maintenance to end", {}, time_left(now, actor.record().maintenance_until())};
  if (actor.state() == HostState::switched_off) return wait_of(now, {.code = ReasonCode::went_off});
  if (powers_off && actor.state() == HostState::waking)
    return Wait{"its boot", {}, actor.ready_in()};
  if (powers_off && actor.state() == HostState::suspending) return Wait{"its shutdown"};
  if (const auto until = actor.quarantined_until())
    return wait_of(now, {.code = ReasonCode::host_quarantined, .clears_at = until});
  if (const auto& why = host.limits.why_never_sleeps()) return wait_of(now, *why);
  if (const Inhibitor* one = keeps_awake(pool, host)) return wait_of(now, one->reason());
  if (const auto why = actor.left_awake(now, pool.settings.power)) return wait_of(now, *why);
  if (const auto& why = actor.connection().rejected ? actor.connection().rejected : host.stuck)
    return Wait{to_text(*why), why->code};
  return std::nullopt;
}

// The window begins anew whenever a VM leaves, so an overloaded host seldom has an average.
std::optional<Mcores> shown_load(Instant now, const Pool& pool, const Host& host) {
  if (const auto average = host.load.average(pool.settings)) return average;
  return pool.agent_reports(now, host) ? std::optional{host.load.latest()} : std::nullopt;
}

void add_versions(const Host& host, api::HostStatus& out) {
  if (host.info()) out.agent_version = host.info()->version;
  const auto& capabilities = host.capabilities.last();
  if (!capabilities) return;
  out.libvirt_version = preflight::version_text(capabilities->libvirt_version);
  out.qemu_version = preflight::version_text(capabilities->qemu_version);
}

api::HostStatus host_status(Instant now, const Pool& pool, const Host& host) {
  api::HostStatus out{
      usage_on(host, shown_load(now, pool, host), host.load.cpu_wait(), host.load.io()),
      host.name()};
  if (pool.settings.policy == "paper2011") out.role = host.actor.config().role;
  out.state = host.actor.state();
  out.age = now - host.actor.since();
  out.capacity = pool.capacity(host);
  if (out.cpu && out.capacity > Mcores{})
    out.load_pct = bounded(out.cpu->count * 100 / out.capacity.count);
  if (host.actor.info()) out.memory = host.actor.info()->memory;
  out.allocated = bounded(host.use.memory);
  out.memory_used = bounded(pool.memory_of(host));
  out.memory_limit = bounded(host.terms.admission.max.memory);
  out.memory_given = bounded(given_by(pool, host));
  out.memory_needed = bounded(needed_on(pool, host));
  out.vms = std::ssize(host.use.residents);
  out.needed_by = Pool::needed_by(host);
  out.maintenance = host.actor.in_maintenance();
  out.uri = pool.libvirt_uri(host);
  out.libvirt = host.actor.connection().state;
  out.power = power_status(now, pool, host);
  out.waits = host_waits(now, pool, host);
  out.schedulable = !host.limits.unschedulable && !host.limits.cordoned;
  const Load promised = host.admission.promised();
  out.admission = {host.admission.tickets_out(), host.terms.admission.tickets,
                   host.admission.waiting(), bounded(promised.cpu), bounded(promised.memory)};
  add_versions(host, out);
  return out;
}

std::optional<Wait> vm_waits(Instant now, const Reconciler& reconciler, const VmId& id) {
  const Pool& pool = reconciler.pool();
  const Vm& vm = pool.vms.at(id);
  const HostActor& host = pool.hosts.at(vm.actor.host()).actor;
  const std::string& here = vm.actor.host().text;
  const ports::Reachability reachability =
      reachability_on(now, pool, pool.hosts.at(vm.actor.host()));
  if (reachability == ports::Reachability::stopped)
    return Wait{here + " is off, so the VM has stopped"};
  if (reachability == ports::Reachability::unreachable ||
      (host.state() == HostState::unreachable && reconciler.leads()))
    return Wait{here + " does not answer, so the VM may have stopped"};
  if (vm.has_io_error) return wait_of(now, for_vm({ReasonCode::paused_by_io_error}, vm.name, id));
  if (vm.actor.state() == VmState::stranded) return Wait{"the repair of its broken migration"};
  if (const auto left = superseded_on(pool.inventory.at(id)))
    return Wait{"an incomplete copy is left on " + left->text +
                "; if it stays, nemuri tail says what to do"};
  const auto target = pool.hosts.find(vm.actor.target());
  if (target != pool.hosts.end() && target->second.actor.state() != HostState::awake)
    return wait_of(now, {.code = ReasonCode::awaits_host, .about = target->first.text});
  if (waits_for_memory(vm))
    return wait_of(now, {.code = ReasonCode::paused_for_memory, .about = here});
  if (const auto reason = why_held(now, pool, id)) return wait_of(now, *reason);
  if (host.in_maintenance() && vm.last_error) return Wait{*vm.last_error};
  return std::nullopt;
}

void add_deferred_move(const Pool& pool, api::VmStatus& vm) {
  for (const DeferredMove& deferred : pool.deferred) {
    if (deferred.move.vm != vm.id || vm.target) continue;
    vm.target = deferred.move.to;
    vm.waits = Wait{"room on " + deferred.move.to.text + "; other VMs must leave it first"};
  }
}

// A hold is normal, and so is a VM that its owner has excluded. Inhibitors have their own list.
bool is_notable(const api::VmStatus& vm) {
  using enum ReasonCode;
  constexpr std::array kNormal{held,     held_manually, held_to_measure, held_by_predecessor,
                               excluded, inhibited,     in_use};
  return vm.target || vm.also_on || vm.state == name_of(VmState::pending) ||
         vm.cpu_wait >= api::kNotableCpuWait ||
         (vm.waits && std::ranges::count(kNormal, vm.waits->code) == 0);
}

api::DiskCopyStatus status_of(const DiskCopy& copy) {
  return {copy.compared_pct(), {copy.progress().sent_bytes / 1'024}, copy.time_left()};
}

std::vector<api::OldCopyStatus> old_copies(Instant now, const Pool& pool) {
  std::vector<api::OldCopyStatus> out;
  for (const Host* host : pool.in_order())
    if (host->info() && host->info()->disks)
      for (const ports::DiskRecord& record : *host->info()->disks)
        if (has_old_copy(*host, record.vm))
          out.push_back({record.vm, pool.name_of_vm(record.vm), host->name(), record.copy_size,
                         age_of(now, pool, record.move)});
  return out;
}

api::MigrationStatus migration_status(Instant now, const Pool& pool, const Migration& migration) {
  const MigrationPlan& plan = migration.plan();
  api::MigrationStatus out{plan.id.text, pool.name_of_vm(plan.vm), plan.source, plan.target,
                           to_text(for_vm(pool, migration, migration.reason()))};
  out.mode = name_of(plan.method.mode);
  out.precopy = precopy_status(migration);
  out.disks = disk_copy_status(migration);
  out.phase = name_of(migration.phase());
  out.age = now - migration.began_at();
  return out;
}

// nemuri may still take over this migration. So people must see it before they move its VM by hand.
api::MigrationStatus saved_migration_status(const Pool& pool, const ports::SavedMigration& move) {
  const std::string name = pool.vms.contains(move.vm) ? pool.name_of_vm(move.vm) : move.name;
  return {"saved", name, move.source, move.target,
          "an earlier controller began it, and nemuri does not know yet how it ended; do not "
          "migrate VM " +
              move.vm.text() + " manually now"};
}

// The list of VMs lacks a VM that has been migrating since nemuri first saw it.
void add_manual_migrations(const Pool& pool, std::vector<api::MigrationStatus>& out) {
  for (const auto& [id, host] : pool.hosts)
    for (const VmId& vm : host.watched()) {
      const VmEntry& entry = pool.inventory.at(vm);
      const auto ends = entry.runs() ? std::nullopt : ends_of(entry);
      if (!ends || ends->target != id || is_ours(entry, *ends, true)) continue;
      const bool works = !host_where(entry, ports::is_failed);
      const std::string& name = entry.on(id).name;
      const Reason broke = for_vm({ReasonCode::broken_by_owner}, name, vm);
      out.push_back({"manual", name, ends->source, ends->target,
                     works ? "you or another program began it" : to_text(broke)});
    }
}

api::InactiveVmStatus inactive_status(Instant now, const Pool& pool, const InactiveVm& vm) {
  api::InactiveVmStatus out{vm.id, vm.name, vm.host};
  if (!vm.defined) out.state = api::InactiveState::incomplete;
  if (const auto waits = why_not_yet(pool, vm)) out.waits = wait_of(now, *waits);
  if (const std::string why = why_not_start(pool, vm); !why.empty())
    out.why_not = why;
  else
    out.start = "nemuri start " + (vm.defined->named ? vm_word(vm.name, vm.id) : vm.id.text());
  return out;
}

api::InhibitorStatus inhibitor_status(Instant now, const Pool& pool, const Inhibitor& one) {
  const Change subject = about_subject(pool, one, one.reason());
  return {one.id.name, subject.kind, subject.name,    one.what,
          one.holder,  one.why,      now - one.since, time_left(now, subject.reason.clears_at)};
}

std::vector<std::string> warnings_of(Instant now, const Pool& pool) {
  std::vector<std::string> out;
  std::ranges::transform(names_without_vm(pool), std::back_inserter(out),
                         [](const Reason& why) { return to_text(why); });
  for (const Host* host : pool.in_order()) {
    const auto& info = host->actor.info();
    const bool acts = pool.settings.power.on_failure != OnFailure::alert;
    if (const std::string why = acts ? why_not_covered(now, pool, *host) : ""; !why.empty())
      out.push_back("host.on_failure does not cover " + host->name().text + ": " + why);
    if (host->actor.may_sleep() && host->actor.record().sleeps() == 0 && info && info->facts &&
        !info->facts->services.empty())
      out.push_back(host->name().text + ": " + what_sleep_stops(*info->facts));
  }
  return out;
}

// No host defines the VM of `nemuri create` before it starts.
void add_new_vms(Instant now, const Pool& pool, std::vector<api::InactiveVmStatus>& out) {
  for (const Host* host : pool.in_order())
    for (const auto& [id, start] : host->starts) {
      if (pool.vms.contains(id) || last_host_of(pool.inventory.at(id))) continue;
      const InactiveVm vm{id, start.name(), host->name(), std::nullopt};
      out.push_back({id, vm.name, vm.host, {}, wait_of(now, why_not_yet(pool, vm).value())});
    }
}

}  // namespace

std::optional<api::PrecopyStatus> precopy_status(const Migration& migration) {
  const Convergence* copy = migration.precopy();
  if (!copy || !copy->progress()) return std::nullopt;
  const ports::MigrationProgress& progress = *copy->progress();
  return api::PrecopyStatus{bounded(progress.pass), bounded(progress.remaining), copy->time_left(),
                            bounded(progress.throttle_pct)};
}

std::optional<api::DiskCopyStatus> disk_copy_status(const Migration& migration) {
  if (migration.phase() != Phase::copying_disks) return std::nullopt;
  return status_of(*migration.disk_copy());
}

std::string to_text(const api::DiskCopyStatus& copy) {
  return std::to_string(copy.compared_pct) + " % of its disks compared, " +
         std::to_string(copy.sent.count / 1'024) + " MiB sent" +
         (copy.ends_in ? ", ends in about " + age_text(*copy.ends_in) : "");
}

std::string to_text(const api::PrecopyStatus& copy) {
  std::string out =
      "pass " + std::to_string(copy.pass) + ", " + std::to_string(copy.remaining.count / 1'024) +
      " MiB left, " +
      (copy.ends_in ? "ends in about " + age_text(*copy.ends_in) : "no end in sight yet");
  if (copy.throttle_pct > 0)
    out += ", the guest is slowed by " + std::to_string(copy.throttle_pct) + " %";
  return out;
}

Wait wait_of(Instant now, const Reason& reason) {
  return {to_text(reason), reason.code, time_left(now, reason.clears_at)};
}

std::optional<Wait> pool_waits(Instant now, const Reconciler& reconciler) {
  if (const auto& why = reconciler.why_not_leading()) return Wait{*why};
  if (const auto why = reconciler.why_held()) return wait_of(now, *why);
  return std::nullopt;
}

api::VmStatus vm_status(Instant now, const Reconciler& reconciler, const VmId& id) {
  const Pool& pool = reconciler.pool();
  const Vm& vm = pool.vms.at(id);
  const Host& host = pool.hosts.at(vm.actor.host());
  api::VmStatus out{usage_on(host, pool.average(id), host.load.cpu_wait(id), host.load.io(id)), id,
                    vm.name, host.name()};
  out.also_on = duplicate_on(pool.inventory.at(id));
  out.state = shown_state(now, pool, vm);
  const bool is_own_state = out.state == name_of(vm.actor.state());
  out.age = now - (is_own_state ? vm.actor.since() : host.actor.since());
  out.last_error = vm.last_error;
  out.vcpus = bounded(vm.vcpus);
  out.max_memory = bounded(vm.max_memory);
  const ports::GuestMemory guest = host.load.guest(id);
  if (guest.swapped > Kib{}) out.swapped = guest.swapped;
  if (guest.need > Kib{}) out.need = guest.need;
  if (std::string why = why_not_reclaimed(pool, id); !why.empty())
    out.why_not_reclaimed = std::move(why);
  if (!vm.actor.target().text.empty())
    out.target = vm.actor.target();
  else if (const auto ends = ends_of(pool.inventory.at(id)))  // somebody else migrates it
    out.target = ends->target;
  out.waits = vm_waits(now, reconciler, id);
  if (vm.actor.state() == VmState::running) add_deferred_move(pool, out);
  out.notable = is_notable(out);
  return out;
}

std::vector<api::MigrationStatus> migrations_of(Instant now, const Pool& pool) {
  std::vector<api::MigrationStatus> out;
  out.reserve(pool.migrations.size());
  for (const auto& [id, migration] : pool.migrations)
    out.push_back(migration_status(now, pool, migration));
  for (const VmId& id : pool.inventory.unfollowed())
    if (const VmEntry& vm = pool.inventory.at(id); vm.is_inherited())
      out.push_back(saved_migration_status(pool, vm.operation->saved));
  add_manual_migrations(pool, out);
  return out;
}

api::Status status_of(Instant now, const Reconciler& reconciler) {
  const Pool& pool = reconciler.pool();
  api::Status out{{}, pool.settings.pool, reconciler.pool_state()};
  if (const auto waits = pool_waits(now, reconciler)) {
    out.why = waits->why;
    out.clears_in = waits->clears_in;
  }
  if (pool.repair) out.repair = pool.repair->activity();
  if (pool.repair_copy) *out.repair += "; " + to_text(status_of(*pool.repair_copy));
  out.old_copies = old_copies(now, pool);
  if (pool.reboot.plan().step != RebootStep::done) out.reboot = pool.reboot.activity();
  out.dry_run = pool.settings.dry_run;
  for (const Host* host : pool.in_order())
    out.hosts.push_back(host_status(now, pool, *host));
  for (const auto& [id, vm] : pool.vms)
    out.vms.push_back(vm_status(now, reconciler, id));
  for (const InactiveVm& vm : inactive_vms(pool))
    out.shut_off.push_back(inactive_status(now, pool, vm));
  add_new_vms(now, pool, out.shut_off);
  if (reconciler.synced()) out.warnings = warnings_of(now, pool);
  out.migrations = migrations_of(now, pool);
  for (const Inhibitor& one : pool.inhibitors.all())
    if (one.what != Inhibit::nothing) out.inhibitors.push_back(inhibitor_status(now, pool, one));
  for (const Alert& alert : reconciler.alerts().open())
    out.alerts.push_back(
        {alert.kind, alert.name, alert.host, now - alert.since, to_text(alert.reason)});
  return out;
}

api::Status status_of(Instant now, const Reconciler& reconciler,
                      const ports::Definitions& definitions) {
  api::Status out = status_of(now, reconciler);
  std::ranges::move(unrecovered(reconciler.pool(), definitions), std::back_inserter(out.shut_off));
  if (auto warning = without_failover(reconciler.pool(), definitions))
    out.warnings.push_back(*std::move(warning));
  return out;
}

std::vector<api::InactiveVmStatus> unrecovered(const Pool& pool,
                                               const ports::Definitions& definitions) {
  std::vector<api::InactiveVmStatus> out;
  for (const auto& [vm, kept] : definitions.all()) {
    const auto host = pool.hosts.find(kept.host);
    if (!kept.runs || host == pool.hosts.end() || !host->second.actor.record().is_dead()) continue;
    const auto starts_it = [id = vm](const auto& one) { return one.second.starts.contains(id); };
    if (pool.vms.contains(vm) || last_host_of(pool.inventory.at(vm)) ||
        std::ranges::any_of(pool.hosts, starts_it))
      continue;
    const std::string next =
        pool.is_in_repair(vm) ? "; `nemuri recover` is at work" : type_recover(kept.name, vm);
    out.push_back({.id = vm,
                   .name = kept.name,
                   .host = kept.host,
                   .why_not = "it ran on " + kept.host.text + ", which is dead" + next});
  }
  return out;
}

std::optional<std::string> without_failover(const Pool& pool,
                                            const ports::Definitions& definitions) {
  constexpr int kNamed = 3;
  if (pool.settings.power.on_failure == OnFailure::alert) return std::nullopt;
  std::string names;
  std::int64_t count = 0;
  for (const auto& [vm, kept] : definitions.all()) {
    const ports::DefinitionSummary& its = kept.summary;
    if (!pool.vms.contains(vm) || (its.tie.empty() && !its.has_state()) || ++count > kNamed)
      continue;
    names += "; " + vm_word(kept.name, vm) + " " +
             (its.tie.empty() ? "has UEFI variables or a TPM, so it waits for `nemuri recover`"
                              : its.tie);
  }
  if (count == 0) return std::nullopt;
  return "host.on_failure does not cover " + std::to_string(count) + " of the VMs" + names;
}

api::Meters meters_of(Instant now, const EnergyAccounts& accounts) {
  api::Meters out;
  for (const auto& [name, gauge] : accounts.meters())
    out.meters.push_back({name, gauge.last.meter.source, gauge.last.meter.accuracy_pct,
                          gauge.last.power.count, now - gauge.heard_at.value_or(now),
                          gauge.refused});
  return out;
}

}  // namespace actors
