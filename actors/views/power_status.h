// For `nemuri status --power`: how a host sleeps, and how reliably and how fast it wakes.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

Json power_status(reactor::Instant now, const Pool& pool, const Host& host);

}  // namespace actors
