// The source of a replay's journal and samples: Redis, or a file that was saved from Redis.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/controller/journal.h"
#include "drivers/config/config.h"
#include "tools/sim/journal_lines.h"

namespace tools::cli {

struct StoredEntry {
  actors::ports::JournalFields fields;  ///< a long state may be compressed (long_entries.h)
  /// Call it once for each range of the entry, in order. Returns what is still there.
  sim::ReadSamples samples;
  std::size_t bytes = 0;  ///< that it holds in memory

  /// Empty: there is no such field.
  std::string field(std::string_view name) const;
};

/// Reads one entry after the other, so it needs little memory. Errors: unreachable, malformed.
class JournalSource {
 public:
  using Line = std::function<void(const std::string&)>;
  virtual ~JournalSource() = default;

  /// The run of the last entry. Empty: there is none.
  virtual reactor::Result<std::string> last_run() = 0;
  /// Passes each line of the tail to `line`, as JSON. False: only the entries have these lines.
  virtual reactor::Result<bool> read_tail(const Line& /*line*/) { return false; }

  /// In the order of the turns, although a snapshot or an entry that Redis had refused was written
  /// a little later. None: this is the end.
  reactor::Result<std::optional<StoredEntry>> next();

 private:
  /// In the order in which they were written.
  virtual reactor::Result<std::optional<StoredEntry>> read() = 0;

  std::multimap<std::pair<std::string, std::int64_t>, StoredEntry> ahead_;  ///< by run and turn
  std::size_t bytes_ahead_ = 0;
  bool has_read_all_ = false;
};

/// Opens the pool's Redis as a source, or a copy if nemuri's own Redis is down. Errors: malformed
/// (redis.url), refused. Reads block, and fail with `unreachable` after ten seconds without a
/// connection. `since`: begin with the last full state before this last part of the journal; 0:
/// all.
reactor::Result<std::unique_ptr<JournalSource>> open_redis(const drivers::config::Loaded& config,
                                                           reactor::Duration since);

/// Opens a file that save() wrote. Errors: unreachable.
reactor::Result<std::unique_ptr<JournalSource>> open_file(const std::string& path);

inline constexpr const char* kWhyEmpty =
    "a crash of Redis or a power cut empties the journal; `nemuri replay --tail` still has the "
    "decisions";

/// Writes the journal in the format of tools/sim/journal_lines.h. Errors: those of the source;
/// refused (the journal is empty, or the file cannot be written).
reactor::Result<reactor::Unit> save(JournalSource& source, const std::string& path);

}  // namespace tools::cli
