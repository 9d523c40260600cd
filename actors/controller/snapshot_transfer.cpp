// Moves the metadata of a VM's snapshots from libvirt to Redis, and back (design.md §7). Each step
// removes a copy only after the other copy is complete, so the controller may be killed at any
// time.
#include <algorithm>

#include "actors/controller/controller.h"

namespace actors {

using ports::VmSnapshot;
using ports::VmSnapshots;
using reactor::Errc;
using reactor::Error;
using reactor::Result;
using reactor::Unit;

namespace {

VmSnapshots merged(VmSnapshots saved, const VmSnapshots& newer) {
  for (const VmSnapshot& one : newer) {
    const auto same =
        std::ranges::find_if(saved, [&](const VmSnapshot& old) { return old.has_name_of(one); });
    (same == saved.end() ? saved.emplace_back() : *same) = one;
  }
  return saved;
}

}  // namespace

bool Controller::prepares(const MigrationId& id) const {
  const auto& migrations = director_.pool().migrations;
  return migrations.contains(id) && migrations.at(id).phase() == Phase::preparing;
}

// Redis may still have snapshots that the VM's host did not accept. These stay saved, too.
void Controller::save_snapshots(const effect::KeepDefinition& effect, const VmSnapshots& snapshots,
                                const ports::Done<Unit>& done) {
  const VmId vm = effect.move.vm;
  const HostId source = effect.move.source;
  ports_.stream.read_snapshots(vm, [=, this](const Result<VmSnapshots>& old) {
    if (!old.ok()) return done(old.error());
    // If the source has kept everything, a restore could only bring back what the owner deletes.
    const auto removed = [=, this, first = old.value().empty()](const Result<Unit>& result) {
      if (first && !result.ok() && result.error().code == Errc::busy && prepares(effect.migration))
        ports_.stream.drop_snapshots(vm, [](const Result<Unit>&) {});
      done(result);
    };
    const auto saved = [=, this](const Result<Unit>& result) {
      if (result.ok() || result.error().code != Errc::refused) put(input::SnapshotsSaved{vm});
      if (!result.ok() || !prepares(effect.migration)) return done(result);
      ports_.hypervisor.remove_snapshots(source, vm, snapshots, removed);
    };
    ports_.stream.save_snapshots(source, vm, merged(old.value(), snapshots), saved);
  });
}

void Controller::restore_snapshots(const effect::RestoreSnapshots& effect,
                                   const ports::Done<Unit>& done) {
  const auto restored = [=, this](const Result<Unit>& result) {
    if (!result.ok()) return done(result);
    if (director_.pool().migration_of(effect.vm))
      return done(Error{Errc::busy, "the VM migrates again"});
    ports_.stream.drop_snapshots(effect.vm, done);
  };
  ports_.stream.read_snapshots(effect.vm, [=, this](const Result<VmSnapshots>& saved) {
    if (!saved.ok()) return done(saved.error());
    if (saved.value().empty()) return restored(Unit{});
    ports_.hypervisor.restore_snapshots(effect.host, effect.vm, saved.value(), restored);
  });
}

}  // namespace actors
