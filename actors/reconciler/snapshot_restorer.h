// Decides when and where saved snapshots go back to libvirt (actors/ports/vm_snapshots.h).
//
// They go to the host that has the VM, as soon as only one host has it. How the migration ended,
// and which controller began it, does not matter.
#pragma once

#include "actors/reconciler/turn_context.h"

namespace actors {

class SnapshotRestorer {
 public:
  explicit SnapshotRestorer(TurnContext& context) : context_(context), pool_(context.pool) {}

  void take(const input::Leading& event);
  void take(const input::SnapshotsSaved& event);
  void take(const input::SnapshotsRestored& event);
  /// Starts the restores that are due.
  void tick();

 private:
  const Host* only_host_of(const VmId& vm) const;
  void report(const input::SnapshotsRestored& event, ReasonCode code);

  TurnContext& context_;
  Pool& pool_;
};

}  // namespace actors
