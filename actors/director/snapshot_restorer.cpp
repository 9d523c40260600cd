#include "actors/director/snapshot_restorer.h"

#include "actors/pool/passing.h"
#include "actors/pool/shut_off.h"

namespace actors {

namespace {

constexpr Duration kRestorePause{1'000}, kRestorePauseLongest{60'000};
constexpr std::int64_t kRestoreFailuresToReport = 3;

}  // namespace

void SnapshotRestorer::take(const input::SnapshotsSaved& event) {
  if (!pool_.settings.dry_run) pool_.restores[event.vm].due = stage_.now;
}

void SnapshotRestorer::tick() {
  for (auto& [vm, restore] : pool_.restores) {
    if (pool_.settings.dry_run || !restore.due || stage_.now < *restore.due) continue;
    if (const Host* host = only_host_of(vm); host && host->known) {
      restore.due.reset();
      stage_.ask(effect::RestoreSnapshots{host->plan.name, vm});
    } else if (!pool_.vms.contains(vm)) {
      restore.due = stage_.now + kRestorePause;  // shut_off() is too slow for every tick
    }
  }
}

// A VM that is shut off gets its snapshots only where `nemuri start` would start it. An operator
// may remove any other definition, and the snapshots with it.
const Host* SnapshotRestorer::only_host_of(const VmId& vm) const {
  const bool may_migrate = pool_.kept.contains(vm) && !is_over(pool_.kept.at(vm).move.stage);
  if (may_migrate || pool_.migration_of(vm) || passes(pool_, vm)) return nullptr;
  if (pool_.vms.contains(vm)) return pool_.find(pool_.vms.at(vm).actor.host());
  const auto defined = shut_off(pool_);
  const auto found = defined.find(vm);
  if (found == defined.end() || may_run_on(pool_, vm)) return nullptr;
  return why_not_start(pool_, vm, found->second).empty() ? found->second.last : nullptr;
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
      stage_.now + kRestorePause * std::min(restore.failures, kRestorePauseLongest / kRestorePause);
}

void SnapshotRestorer::report(const input::SnapshotsRestored& event, ReasonCode code) {
  const auto vm = pool_.vms.find(event.vm);
  const std::string state{
      name_of(vm == pool_.vms.end() ? VmState::gone : vm->second.actor.state())};
  const Reason why{
      .code = code, .about = event.host.text, .detail = event.failure ? event.failure->detail : ""};
  stage_.say({ActorKind::vm,
              event.vm.text(),
              pool_.name_of_vm(event.vm),
              state,
              state,
              why,
              {},
              event.host.text});
}

}  // namespace actors
