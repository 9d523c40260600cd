// Checks the controller's own files before it starts. Most are replaced atomically, so a power cut
// damages them only if the disk lies about its cache. A record counts as damaged if its reader
// would refuse it, so that no reader skips one in silence. Redis' files: drivers/redis/damage.h.
#pragma once

#include "drivers/redis/damage.h"

namespace tools::daemon {

/// Keeps a copy of each damaged file, and removes or cuts it so that the controller can go on. A
/// file that only a person can replace stays, and is reported at each start.
std::vector<drivers::redis::Damage> repair_state_folder(const std::string& state_dir);

}  // namespace tools::daemon
