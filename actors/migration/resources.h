// The part of the preflight that judges what the agents have found (actors/ports/probe.h). The
// target must have each resource of the VM, it must work, and it must be the same as on the source.
#pragma once

#include <set>

#include "actors/migration/preflight.h"

namespace actors::preflight {

/// Judges one resource by its status on the source, and by `move.target.probe` if that is known.
/// None: nothing speaks against the migration.
std::optional<Finding> examine(const Move& move, const ports::ResourceStatus& at_source);

/// True for a local disk that the VM must take along. `allowed`: as in Move.
bool needs_copy(const std::vector<std::string>& allowed, const ports::ResourceStatus& status);
/// True for that, and for a local file that the VM only reads. The copier checks both kinds itself.
bool is_left_to_copier(const std::vector<std::string>& allowed,
                       const ports::ResourceStatus& status);

/// Judges one resource of a VM that is about to start on this host. Unlike a migration, a start may
/// use what only this host has. None: it works. The finding has a backend if the fault may be one
/// of the host, and so may end by itself soon after a boot.
std::optional<Finding> examine_start(const HostSide& host, const ports::ResourceStatus& status);

/// True if the finding is about a mount that its host is known to lack. A file at the same path is
/// then another one, on the host's own disk.
inline bool is_lost_mount(const Finding& finding) {
  return finding.check == Check::disk && finding.backend.starts_with('/');
}

/// Says why a VM that is shut off would not find its own data in this disk on another host.
/// `at_home`: the disk on the VM's host; null: that host cannot be asked. None: it would.
std::optional<Finding> examine_handover(const ports::ResourceStatus* at_home, const HostId& target,
                                        const ports::ResourceStatus& there);

/// Splits the resources into questions for an agent. Each is short, so that the agent has enough
/// time for all its resources. They have no id yet.
std::vector<ports::Probe> probes_for(const std::set<ports::Resource>& resources);

}  // namespace actors::preflight
