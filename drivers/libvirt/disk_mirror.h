// The part of a migration that brings the last writes of a VM's local disks to the target. The
// target's files are equal to the frozen disks, so QEMU mirrors only the overlays into them.
// Source: design.md §18.
#pragma once

#include <thread>

#include "drivers/libvirt/domain_calls.h"

namespace drivers::libvirt {

/// The VM as its target gets it: with its old disks, and without the overlays.
struct TargetDefinitions {
  std::string running, permanent;
};

/// Blocks. None: libvirt does not answer, or not exactly the disks of `call.mirrored` have one of
/// nemuri's overlays on top.
std::optional<TargetDefinitions> definitions_for_target(virDomainPtr domain,
                                                        const actors::ports::MigrateCall& call);

/// Aborts the migration if the disks have changed between that check and the begin of its job. If a
/// backup has put another overlay on top, the target would lack the writes in nemuri's. libvirt
/// allows no such change during the job. The returned thread ends when it is destroyed.
std::jthread guard_overlays(virDomainPtr domain, const actors::ports::MigrateCall& call);

}  // namespace drivers::libvirt
