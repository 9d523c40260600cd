// The part of the preflight that judges what the agents have found (actors/ports/probe.h). The
// target must have each resource of the VM, it must work, and it must be the same as on the source.
#pragma once

#include "actors/migration/preflight.h"

namespace actors::preflight {

/// Judges one resource by its status on the source, and by `move.target.probe` if that is known.
/// None: nothing speaks against the migration.
std::optional<Finding> examine(const Move& move, const ports::ResourceStatus& at_source);

}  // namespace actors::preflight
