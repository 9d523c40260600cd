// The source of a replay's journal and samples: Redis, or a file that was saved from Redis.
#pragma once

#include <memory>
#include <string>
#include <vector>

#include "actors/controller/journal.h"
#include "drivers/config/config.h"

namespace tools::cli {

class JournalSource {
 public:
  virtual ~JournalSource() = default;

  /// All entries, in the order of the stream. Long states are still compressed, to save memory
  /// (drivers/redis/long_entries.h). Errors: unreachable, malformed.
  virtual reactor::Result<std::vector<actors::ports::JournalFields>> entries() = 0;

  /// The samples of a range of a host's stream, as far as they are still there. Errors:
  /// unreachable, malformed.
  virtual reactor::Result<std::vector<actors::ports::HostSample>> samples(
      const actors::input::Stats& range) = 0;
};

/// Opens the pool's Redis as a source, or a copy if nemuri's own Redis is down. Errors: malformed
/// (redis.url), refused. Reads block, and fail with `unreachable` after ten seconds without a
/// connection.
reactor::Result<std::unique_ptr<JournalSource>> open_redis(const drivers::config::Loaded& config);

/// Opens a file that save() wrote. Errors: unreachable, malformed (with the line).
reactor::Result<std::unique_ptr<JournalSource>> open_file(const std::string& path);

/// Writes the journal in the format of tools/sim/journal_lines.h. Errors: those of the source;
/// refused (the file cannot be written).
reactor::Result<reactor::Unit> save(JournalSource& source, const std::string& path);

}  // namespace tools::cli
