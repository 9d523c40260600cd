// Reads the journal from the files of the archive and from Redis together. The files reach further
// back, and Redis has the last minute.
#include <deque>
#include <ranges>
#include <set>

#include "drivers/archive/block.h"
#include "drivers/archive/files.h"
#include "tools/base/command.h"
#include "tools/cli/replay/journal_source.h"

namespace tools::cli {

using actors::ports::HostSample;
using drivers::archive::StoredBlock;
using reactor::Duration;
using reactor::Result;

namespace {

using MaybeEntry = std::optional<StoredEntry>;

void warn_of_damage(const std::string& path) {
  fail("replay", path + " is damaged, so a part of it is left out");
}

class ArchiveSource final : public JournalSource {
 public:
  explicit ArchiveSource(std::vector<StoredBlock> blocks) : blocks_(std::move(blocks)) {}

  Result<MaybeEntry> last() override {
    for (auto stored = blocks_.rbegin(); stored != blocks_.rend(); ++stored)
      if (const auto block = load(*stored); block && !block->entries.empty())
        return MaybeEntry{{block->entries.back(), {}}};
    return MaybeEntry{};
  }

  // Searches the blocks from the newest one back, and skips damaged ones, because their state
  // cannot be read.
  Result<std::optional<Beginning>> seek(Duration since) override {
    for (const StoredBlock& stored : std::views::reverse(blocks_)) {
      if (stored.state_at == Duration{} || stored.state_at > since) continue;
      const auto state = first_state_in(stored);
      if (!state) continue;
      skip_to(*state);
      return state;
    }
    return std::optional<Beginning>{};
  }

  /// Begins one block earlier than this time needs, because that block may have its samples. Leaves
  /// earlier runs out. They have later times if the clock was ahead for a while.
  void skip_to(const Beginning& beginning) {
    first_run_ = beginning.run;
    next_block_ = 0;
    while (next_block_ + 1 < blocks_.size() && blocks_[next_block_ + 1].last < beginning.wall)
      ++next_block_;
  }

 private:
  static constexpr std::size_t kMoreThanReadAhead = 3'000;  ///< entries; see next()
  using Key = std::pair<actors::HostId, actors::StreamId>;

  struct Kept {
    std::size_t entries_read = 0;  ///< at the end of its block
    std::vector<HostSample> samples;
  };

  // A block that is damaged or gone is a gap in the replay.
  std::optional<drivers::archive::Block> load(const StoredBlock& block) {
    const auto bytes = read_block(block);
    auto out = bytes ? drivers::archive::unpack(*bytes) : std::nullopt;
    if (bytes && !out && reported_.insert(block.path).second) warn_of_damage(block.path);
    return out;
  }

  std::optional<Beginning> first_state_in(const StoredBlock& stored) {
    for (auto& fields : load(stored).value_or(drivers::archive::Block{}).entries)
      if (const StoredEntry entry{std::move(fields), {}}; !entry.field("state").empty())
        return Beginning{entry};
    return std::nullopt;
  }

  Result<MaybeEntry> read() override {
    while (entries_.empty() && next_block_ < blocks_.size())
      if (auto block = load(blocks_[next_block_++])) take(*std::move(block));
    if (entries_.empty()) return MaybeEntry{};
    StoredEntry out = std::move(entries_.front());
    entries_.pop_front();
    return MaybeEntry{std::move(out)};
  }

  // Drops the samples that nobody has asked for, once their entries have surely been passed on.
  void take(drivers::archive::Block block) {
    std::erase_if(samples_, [this](const auto& one) {
      return one.second.entries_read + kMoreThanReadAhead < entries_read_;
    });
    entries_read_ += block.entries.size();
    for (actors::ports::StatsBatch& batch : block.batches)
      samples_.emplace(Key{batch.host, batch.first}, Kept{entries_read_, std::move(batch.samples)});
    for (actors::ports::JournalFields& fields : block.entries) {
      StoredEntry entry{std::move(fields), [this](const auto& range) { return samples(range); }};
      if (entry.field("run") >= first_run_) entries_.push_back(std::move(entry));
    }
  }

  // A new controller reads the last window again. So after a quick restart, two ranges may begin at
  // the same sample.
  Result<std::vector<HostSample>> samples(const actors::input::Stats& range) {
    const auto [begin, end] = samples_.equal_range({range.host, range.first});
    const auto found = std::find_if(begin, end, [&](const auto& one) {
      return !range.count || *range.count == std::ssize(one.second.samples);
    });
    if (found == end) return std::vector<HostSample>{};
    return std::move(samples_.extract(found).mapped().samples);
  }

  const std::vector<StoredBlock> blocks_;
  std::size_t next_block_ = 0, entries_read_ = 0;
  std::string first_run_;
  std::deque<StoredEntry> entries_;
  std::multimap<Key, Kept> samples_;
  std::set<std::string> reported_;  ///< the files that are known to be damaged
};

class MergedSource final : public JournalSource {
 public:
  MergedSource(std::unique_ptr<JournalSource> redis, std::vector<StoredBlock> blocks)
      : redis_(std::move(redis)), archive_(std::move(blocks)) {}

  Result<MaybeEntry> last() override {
    auto of_redis = redis_->last();
    if (!of_redis.ok() || of_redis.value()) return of_redis;
    return archive_.last();
  }

  // Both begin at the later of their states.
  Result<std::optional<Beginning>> seek(Duration since) override {
    const auto of_redis = redis_->seek(since);
    if (!of_redis.ok()) return of_redis.error();
    begins_ = std::max(of_redis.value(), archive_.seek(since).value());
    if (begins_) archive_.skip_to(*begins_);
    return begins_;
  }

  Result<bool> read_tail(Duration since, const Line& line) override {
    return redis_->read_tail(since, line);
  }

 private:
  // Of two equal entries, that of the archive counts. Its samples are never trimmed.
  Result<MaybeEntry> read() override {
    if (const auto error = refill(archive_, of_archive_)) return *error;
    if (const auto error = refill(*redis_, of_redis_)) return *error;
    const bool has_both = of_archive_ && of_redis_;
    if (!of_archive_ || (has_both && of_redis_->place() < of_archive_->place()))
      return std::exchange(of_redis_, std::nullopt);
    if (has_both && of_redis_->place() == of_archive_->place()) of_redis_.reset();
    return std::exchange(of_archive_, std::nullopt);
  }

  std::optional<reactor::Error> refill(JournalSource& source, MaybeEntry& head) const {
    while (!head) {
      auto next = source.next();
      if (!next.ok()) return next.error();
      if (!next.value()) break;
      if (!begins_ || next.value()->wall() >= begins_->wall) head = std::move(next).value();
    }
    return std::nullopt;
  }

  std::unique_ptr<JournalSource> redis_;
  ArchiveSource archive_;
  MaybeEntry of_redis_, of_archive_;  ///< the next entry of each
  std::optional<Beginning> begins_;
};

}  // namespace

Result<std::unique_ptr<JournalSource>> open_pool_journal(const drivers::config::Loaded& config) {
  const std::string folder = config.drivers.archive_folder();
  auto blocks = drivers::archive::list_blocks(folder);
  auto redis = open_redis(config);
  const auto answer = redis.ok() ? redis.value()->last() : redis.error();
  const bool has_files = blocks.ok() && !blocks.value().empty();
  if (!answer.ok() && !has_files) return answer.error();
  if (!blocks.ok()) return blocks.error();
  std::ranges::for_each(drivers::archive::damaged_files(folder), warn_of_damage);
  if (answer.ok())
    return std::unique_ptr<JournalSource>{
        std::make_unique<MergedSource>(std::move(redis).value(), std::move(blocks).value())};
  fail("replay", "reads only the files in " + folder + ", because " + answer.error().detail);
  return std::unique_ptr<JournalSource>{std::make_unique<ArchiveSource>(std::move(blocks).value())};
}

}  // namespace tools::cli
