// Moves the metadata of a VM's snapshots from libvirt to Redis, and back (design.md §7). Each step
// removes a copy only after the other is complete, so the controller may die at any
// time.
#include <algorithm>

#include "actors/base/json.h"
#include "actors/controller/controller.h"
#include "actors/controller/tables.h"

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
  const auto& migrations = reconciler().pool().migrations;
  return migrations.contains(id) && migrations.at(id).phase() == Phase::preparing;
}

void Controller::read_snapshots(const VmId& vm, const ports::Done<VmSnapshots>& done) {
  const auto parse = [vm, done](const Result<std::optional<std::string>>& text) {
    if (!text.ok()) return done(text.error());
    if (VmSnapshots out; from_stored_text(text.value().value_or("[]"), out)) return done(out);
    done(Error{Errc::malformed,
               "snapshots:" + vm.text() + " in Redis is damaged; see docs/failures.md"});
  };
  ports_.store.read(ports::Table::snapshots, vm.text(), parse);
}

// Redis may still have snapshots that the VM's host did not accept. These stay saved, too.
void Controller::save_snapshots(const effect::SaveDefinition& effect, const VmSnapshots& snapshots,
                                const ports::Done<Unit>& done) {
  const VmId vm = effect.move.vm;
  const HostId source = effect.move.source;
  read_snapshots(vm, [=, this](const Result<VmSnapshots>& old) {
    if (!old.ok()) return done(old.error());
    // If the source has kept everything, a restore could only bring back what the owner deletes.
    const auto removed = [=, this, first = old.value().empty()](const Result<Unit>& result) {
      if (first && !result.ok() && result.error().code == Errc::busy && prepares(effect.migration))
        commit(tables::drop_snapshots(vm));
      done(result);
    };
    const auto saved = [=, this](const Result<Unit>& result) {
      if (result.ok() || result.error().code != Errc::refused) put(input::SnapshotsSaved{vm});
      if (!result.ok() || !prepares(effect.migration)) return done(result);
      ports_.hypervisor.remove_snapshots(source, vm, snapshots, removed);
    };
    const ports::Rows& sources = saved_[ports::Table::snapshot_sources];
    commit(tables::save_snapshots(sources, source, vm, merged(old.value(), snapshots)), saved);
  });
}

void Controller::carry_out(const effect::RestoreSnapshots& effect) {
  const auto done = reporter(effect);
  const auto restored = [=, this](const Result<Unit>& result) {
    if (!result.ok()) return done(result);
    if (reconciler().pool().migration_of(effect.vm))
      return done(Error{Errc::busy, "the VM migrates again"});
    commit(tables::drop_snapshots(effect.vm), done);
  };
  read_snapshots(effect.vm, [=, this](const Result<VmSnapshots>& saved) {
    if (!saved.ok()) return done(saved.error());
    if (saved.value().empty()) return restored(Unit{});
    ports_.hypervisor.restore_snapshots(effect.host, effect.vm, saved.value(), restored);
  });
}

}  // namespace actors
