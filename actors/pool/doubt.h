// Hosts on which nemuri starts nothing: source and target of a migration that broke, because load
// or sleep there could cost the VM.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

/// The reason if the host is source or target of a broken migration (stranded, recovering,
/// clearing); then nothing may move from or to it. None: it is not.
std::optional<Reason> why_in_doubt(const Pool& pool, const HostId& host);

}  // namespace actors
