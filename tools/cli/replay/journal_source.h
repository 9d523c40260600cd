// The source of a replay's journal and samples: Redis with the archive, or a saved file.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "actors/controller/journal.h"
#include "drivers/config/config.h"
#include "tools/base/moment.h"
#include "tools/sim/journal_lines.h"

namespace tools::cli {

struct StoredEntry {
  actors::ports::JournalFields fields;  ///< a long state may be compressed (long_entries.h)
  /// Call it once for each range of the entry, in order. Returns what is still there.
  sim::ReadSamples samples;
  std::size_t bytes = 0;  ///< that it holds in memory

  /// Empty: there is no such field.
  std::string field(std::string_view name) const;
  /// Since 1970.
  reactor::Duration wall() const;
  /// Its place in the journal: the run, the turn, and whether it is the state after that turn.
  using Place = std::tuple<std::string, std::int64_t, bool>;
  Place place() const;
};

/// The entry with a full state at which a replay begins.
struct Beginning {
  explicit Beginning(const StoredEntry& state) : wall(state.wall()), run(state.field("run")) {}
  reactor::Duration wall;
  std::string run;
  friend auto operator<=>(const Beginning&, const Beginning&) = default;
};

/// Reads one entry after the other, so it needs little memory. Errors: unreachable, malformed.
class JournalSource {
 public:
  using Line = std::function<void(const std::string&)>;
  virtual ~JournalSource() = default;

  /// The last entry, without its samples. None: the journal is empty.
  virtual reactor::Result<std::optional<StoredEntry>> last() = 0;
  /// Lets next() begin at the last full state up to this time since 1970, or else at the beginning.
  /// None: there is no such state.
  virtual reactor::Result<std::optional<Beginning>> seek(reactor::Duration since) = 0;
  /// Passes each line of the tail since this time to `line`, as JSON. False: only the entries have
  /// these lines.
  virtual reactor::Result<bool> read_tail(reactor::Duration /*since*/, const Line& /*line*/) {
    return false;
  }

  /// In the order of the turns, although a snapshot or an entry that Redis had refused was written
  /// a little later. None: this is the end.
  reactor::Result<std::optional<StoredEntry>> next();

 private:
  /// In the order in which they were written.
  virtual reactor::Result<std::optional<StoredEntry>> read() = 0;

  std::multimap<StoredEntry::Place, StoredEntry> ahead_;
  std::size_t bytes_ahead_ = 0;
  bool has_read_all_ = false;
};

/// Opens the pool's Redis as a source, or a copy if nemuri's own Redis is down. Errors: malformed
/// (redis.url), refused. Reads block, and fail with `unreachable` after ten seconds without a
/// connection.
reactor::Result<std::unique_ptr<JournalSource>> open_redis(const drivers::config::Loaded& config);

/// Opens Redis and the files of the archive as one source. If Redis cannot be read, it says so and
/// uses the files alone. Errors: refused; those of Redis if there are no files.
reactor::Result<std::unique_ptr<JournalSource>> open_pool_journal(
    const drivers::config::Loaded& config);

/// Opens a file that save() wrote. Errors: unreachable, refused (it is no regular file).
reactor::Result<std::unique_ptr<JournalSource>> open_file(const std::string& path);

/// Writes the journal up to the end of `range`, in the format of tools/sim/journal_lines.h. Returns
/// the times of the first and the last entry. After an error, an earlier file is unchanged.
/// Errors: those of the source; refused (no entry is in `range`, `path` is another kind of file, or
/// it cannot be written).
reactor::Result<TimeRange> save(JournalSource& source, const TimeRange& range,
                                const std::string& path);

}  // namespace tools::cli
