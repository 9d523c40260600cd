// Makes long journal entries fit into Redis. The full state of a large pool has over 100 MB.
#pragma once

#include "drivers/redis/value.h"

namespace drivers::redis {

/// The limit for all texts of an entry, in bytes. Redis closes the connection on a command of 64 MB
/// (server.cpp).
inline constexpr std::size_t kMaxEntryBytes = 48 << 20;

/// Compresses a `state` of over 1 MiB with gzip. If the entry is still too long, returns an entry
/// of kind `gap` instead.
Fields fit_entry(const Fields& entry, std::size_t longest = kMaxEntryBytes);

/// Returns the JSON of a `state`, whether it is compressed or not. Errors: malformed.
reactor::Result<std::string> expand_state(std::string state);

}  // namespace drivers::redis
