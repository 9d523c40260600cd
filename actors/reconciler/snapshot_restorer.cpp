#include "actors/reconciler/snapshot_restorer.h"

#include "actors/pool/local_disks.h"
#include "actors/pool/start_checks.h"

namespace actors {

namespace {

constexpr Duration kRestorePause{1'000}, kMaxRestorePause{60'000};
constexpr std::int64_t kRestoreFailuresToReport = 3;

// True if the target of the VM's last migration is silent, and may have a newer definition.
bool target_may_have_it(const Pool& pool, const VmEntry& vm) {
  if (!vm.operation) return false;
  const auto target = pool.hosts.find(vm.operation->saved.target);
  if (target == pool.hosts.end()) return false;
  const HostActor& host = target->second.actor;
  return !host.connected() && host.state() != HostState::asleep && !host.record().is_dead();
}

}  // namespace

void SnapshotRestorer::take(const input::SnapshotsSaved& event) {
  if (!pool_.settings.dry_run) pool_.restores[event.vm].due = context_.now;
}

void SnapshotRestorer::take(const input::Leading& event) {
  for (const VmId& vm : event.snapshots)
    take(input::SnapshotsSaved{vm});
}

void SnapshotRestorer::tick() {
  for (auto& [vm, restore] : pool_.restores) {
    if (pool_.settings.dry_run || !restore.due || context_.now < *restore.due) continue;
    if (const Host* host = only_host_of(vm);
        host && host->actor.connected() && !awaits_disks(pool_, *host, vm)) {
      restore.due.reset();
      context_.ask(effect::RestoreSnapshots{host->name(), vm});
    } else if (!pool_.vms.contains(vm)) {
      restore.due = context_.now + kRestorePause;  // may_run_on() reads all hosts
    }
  }
}

// A VM that is shut off gets its snapshots only where `nemuri start` would start it. An operator
// may remove any other definition, and the snapshots with it.
const Host* SnapshotRestorer::only_host_of(const VmId& vm) const {
  const VmEntry& entry = pool_.inventory.at(vm);
  if (entry.is_inherited() || entry.is_followed() || !is_settled(entry)) return nullptr;
  if (entry.runs()) return pool_.find(entry.home);
  if (target_may_have_it(pool_, entry)) return nullptr;
  const Host* last = pool_.find(last_host_of(entry).value_or(HostId{}));
  return last && !may_run_on(pool_, vm) && why_not_start(pool_, vm, {last}).empty() ? last
                                                                                    : nullptr;
}

void SnapshotRestorer::take(const input::SnapshotsRestored& event) {
  const auto found = pool_.restores.find(event.vm);
  if (found == pool_.restores.end() || found->second.due) return;  // due: they were saved again
  PendingRestore& restore = found->second;
  if (!event.failure) {
    if (restore.failures >= kRestoreFailuresToReport) report(event, ReasonCode::snapshots_restored);
    pool_.restores.erase(found);
    return;
  }
  if (++restore.failures == kRestoreFailuresToReport)
    report(event, ReasonCode::snapshots_not_restored);
  restore.due =
      context_.now + kRestorePause * std::min(restore.failures, kMaxRestorePause / kRestorePause);
}

void SnapshotRestorer::report(const input::SnapshotsRestored& event, ReasonCode code) {
  context_.report(event.vm, event.host,
                  {code, {}, event.host.text, event.failure ? event.failure->detail : ""});
}

}  // namespace actors
