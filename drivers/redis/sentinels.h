// Checks each Sentinel by itself. A connection needs only one, so it does not notice the others.
#pragma once

#include "drivers/redis/endpoint.h"

namespace drivers::redis {

/// The endpoint's Sentinels that do not name a working master. Blocks for up to 5 s for each.
/// Empty if the endpoint has no Sentinels.
std::vector<HostPort> failing_sentinels(const Endpoint& endpoint);

}  // namespace drivers::redis
