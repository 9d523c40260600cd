// Checks settings that depend on each other.
#pragma once

#include "drivers/config/reader.h"

namespace drivers::config {

/// Reports settings that contradict each other, and chooses the policy if the file names none.
/// Skips settings that already have a fault, because their values in `loaded` are not reliable.
void check_together(Reader& reader, Loaded& loaded);

}  // namespace drivers::config
