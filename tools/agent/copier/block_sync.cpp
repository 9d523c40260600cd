#include "tools/agent/copier/block_sync.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <future>
#include <ranges>
#include <thread>

#include "tools/agent/copier/chunks.h"
#include "tools/agent/copier/copies.h"
#include "tools/agent/copier/failure.h"

namespace tools::copier {

namespace {

// The protocol. Numbers are in the order of the machine, because VMs move only between hosts of one
// architecture.
//
// blocks: Hello; the size of each disk; then for each disk, Runs until one of the kind `end`. The
//         target answers with the number of the move, when all is on its disks.
// hashes: for each disk, Spans until they cover it.

constexpr std::int64_t kProtocolVersion = 1;

struct Hello {
  std::int64_t version = kProtocolVersion, move = 0, disks = 0;
  friend bool operator==(const Hello&, const Hello&) = default;
};

/// Either so many chunks of zeros, or one chunk, whose hashes follow.
struct Span {
  std::int64_t zero_chunks = 0;
};

/// Blocks that lie side by side in one chunk. Their content follows if the kind is `data`.
struct Run {
  enum class Kind : std::uint32_t { data, zeros, end };
  std::int64_t offset = 0;
  std::uint32_t bytes = 0;
  Kind kind = Kind::end;
};

using ChunkHashes = std::array<BlockHash, kBlocksOfChunk>;

template <class T>
std::span<const std::byte> bytes_of(const T& value) {
  return std::as_bytes(std::span{&value, 1});
}

template <class T>
T read_value(TlsStream& stream) {
  T out{};
  stream.read(std::as_writable_bytes(std::span{&out, 1}));
  return out;
}

BlockHasher hasher_of(Connections& connections) {
  HashKey key{};
  connections.hashes.derive_secret(key);
  return BlockHasher{key};
}

class Sender {
 public:
  Sender(Connections& connections, std::int64_t bytes_s, Counters& counters)
      : connections_(connections),
        hasher_(hasher_of(connections)),
        bytes_s_(bytes_s),
        counters_(counters) {}

  void send(const OpenDisk& disk, std::int64_t size) {
    for (ChunkReader chunk{disk.file, size}; chunk.next();) {
      const bool has_only_zeros = !read_hashes();
      if (!has_only_zeros || !chunk.is_hole()) add_runs(chunk);
      flush();
      if (!chunk.is_hole()) counters_.compared_bytes += static_cast<std::int64_t>(chunk.length());
    }
    message_.append_range(bytes_of(Run{}));
    flush();
  }

 private:
  // Reads the hashes of the target's next chunk. False: it has only zeros.
  bool read_hashes() {
    if (zero_chunks_ == 0) zero_chunks_ = read_value<Span>(connections_.hashes).zero_chunks;
    if (zero_chunks_ == 0) {
      theirs_ = read_value<ChunkHashes>(connections_.hashes);
      return true;
    }
    --zero_chunks_;
    theirs_ = {};
    return false;
  }

  // None: the target has this block.
  std::optional<Run::Kind> change_of(std::span<const std::byte> block, const BlockHash& theirs) {
    const bool has_zeros = theirs == BlockHash{};
    if (is_zero(block)) return has_zeros ? std::nullopt : std::optional{Run::Kind::zeros};
    if (!has_zeros && hasher_.hash(block) == theirs) return std::nullopt;
    return Run::Kind::data;
  }

  void add_runs(const ChunkReader& chunk) {
    std::array<std::optional<Run::Kind>, kBlocksOfChunk> changes;
    for (std::size_t number = 0; number < chunk.blocks(); ++number)
      changes[number] = change_of(chunk.block(number), theirs_[number]);
    for (std::size_t first = 0, end = 0; first < chunk.blocks(); first = end) {
      while (end < chunk.blocks() && changes[end] == changes[first])
        ++end;
      if (!changes[first]) continue;
      const std::size_t begin = first * kBlockBytes;
      const std::span content{chunk.block(first).data(),
                              std::min(end * kBlockBytes, chunk.length()) - begin};
      message_.append_range(
          bytes_of(Run{chunk.offset() + static_cast<std::int64_t>(begin),
                       static_cast<std::uint32_t>(content.size()), *changes[first]}));
      if (changes[first] == Run::Kind::data) message_.append_range(content);
    }
  }

  // A pause earns no credit, so the rate never exceeds the limit by more than one chunk.
  void flush() {
    if (message_.empty()) return;
    std::this_thread::sleep_until(next_write_);
    if (bytes_s_ > 0)
      next_write_ =
          std::chrono::steady_clock::now() +
          std::chrono::nanoseconds{std::chrono::seconds{1}} * std::ssize(message_) / bytes_s_;
    connections_.blocks.write(message_);
    counters_.sent_bytes += std::ssize(message_);
    message_.clear();
  }

  Connections& connections_;
  BlockHasher hasher_;
  std::int64_t bytes_s_;
  Counters& counters_;
  std::int64_t zero_chunks_ = 0;  ///< what is left of the last Span
  ChunkHashes theirs_{};
  std::vector<std::byte> message_;
  std::chrono::steady_clock::time_point next_write_{};
};

// The source answers a chunk only after it has got its hashes. So this never reads a chunk that is
// being written.
void send_hashes(const OpenDisk& disk, std::int64_t size, TlsStream& stream, BlockHasher& hasher,
                 Counters& counters) {
  constexpr std::int64_t kLongestSpan = 64;  // the source waits until a span has ended
  struct {
    Span span;
    ChunkHashes hashes{};
  } message;
  Span zeros;
  const auto write = [&](std::span<const std::byte> bytes) {
    stream.write(bytes);
    counters.sent_bytes += std::ssize(bytes);
  };
  const auto end_zeros = [&] {
    if (zeros.zero_chunks > 0) write(bytes_of(std::exchange(zeros, {})));
  };
  for (ChunkReader chunk{disk.file, size}; chunk.next();) {
    message.hashes = {};
    for (std::size_t number = 0; !chunk.is_hole() && number < chunk.blocks(); ++number)
      message.hashes[number] = hasher.hash(chunk.block(number));
    counters.compared_bytes += static_cast<std::int64_t>(chunk.length());
    if (is_zero(bytes_of(message.hashes))) {
      if (++zeros.zero_chunks == kLongestSpan) end_zeros();
      continue;
    }
    end_zeros();
    write(bytes_of(message));
  }
  end_zeros();
}

bool is_regular(const reactor::Fd& file) {
  struct stat state{};
  return fstat(file.get(), &state) == 0 && S_ISREG(state.st_mode);
}

// Holes take no time, so they would spoil the guess of the copy's end.
std::int64_t data_in(const reactor::Fd& file, std::int64_t size) {
  struct stat state{};
  const bool may_have_holes = fstat(file.get(), &state) == 0 && S_ISREG(state.st_mode);
  return may_have_holes ? std::min<std::int64_t>(state.st_blocks * S_BLKSIZE, size) : size;
}

[[noreturn]] void refuse_other_content(const OpenDisk& disk) {
  refuse("another file has the name {}", disk.name);
}

void resize(const OpenDisk& disk, std::int64_t size) {
  if (size_of(disk.file) == size) return;
  if (!disk.is_writable) refuse_other_content(disk);
  if (!is_regular(disk.file)) throw std::runtime_error{disk.name + " has changed its size"};
  check_call(ftruncate(disk.file.get(), size) == 0, "cannot resize the copy of", disk.name);
}

class Writer {
 public:
  Writer(const OpenDisk& disk, std::int64_t size)
      : disk_(disk), size_(size), is_regular_(is_regular(disk.file)) {}

  void receive(TlsStream& stream) {
    for (auto run = read_value<Run>(stream); run.kind != Run::Kind::end;
         run = read_value<Run>(stream)) {
      if (!disk_.is_writable) refuse_other_content(disk_);
      if (run.bytes > kChunkBytes || run.offset < 0 || run.offset > size_ - run.bytes)
        throw std::runtime_error{"the source has sent a block beyond the end of " + disk_.name};
      if (run.kind == Run::Kind::zeros)
        write_zeros(run);
      else
        write_data(run, stream);
    }
    check_call(fsync(disk_.file.get()) == 0, "cannot write the copy of", disk_.name);
    posix_fadvise(disk_.file.get(), 0, 0, POSIX_FADV_DONTNEED);
  }

 private:
  // A hole in a block device need not read as zeros.
  void write_zeros(const Run& run) const {
    const int mode = is_regular_ ? FALLOC_FL_PUNCH_HOLE : FALLOC_FL_ZERO_RANGE;
    check_call(fallocate(disk_.file.get(), mode | FALLOC_FL_KEEP_SIZE, run.offset, run.bytes) == 0,
               "cannot write zeros to the copy of", disk_.name);
  }

  void write_data(const Run& run, TlsStream& stream) {
    stream.read(std::span{buffer_}.first(run.bytes));
    errno = ENOSPC;  // the cause of a short write
    const bool is_written =
        pwrite(disk_.file.get(), buffer_.data(), run.bytes, run.offset) == run.bytes;
    if (!is_written && errno == ENOSPC) throw NoSpace{"no space is left for " + disk_.name};
    check_call(is_written, "cannot write the copy of", disk_.name);
    unwritten_ += run.bytes;
    if (unwritten_ >= kWriteBackBytes) write_back(run.offset + run.bytes);
  }

  // Begins to write the last part to the disk, and drops the part before it from the page cache.
  // So little memory is used, and the last fsync() is short. An error here is not reported again.
  void write_back(std::int64_t end) {
    const int file = disk_.file.get();
    constexpr unsigned kWriteAndWait =
        SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    check_call(sync_file_range(file, writing_, end - writing_, SYNC_FILE_RANGE_WRITE) == 0 &&
                   (writing_ == 0 ||
                    sync_file_range(file, written_, writing_ - written_, kWriteAndWait) == 0),
               "cannot write the copy of", disk_.name);
    if (writing_ > 0) posix_fadvise(file, written_, writing_ - written_, POSIX_FADV_DONTNEED);
    written_ = std::exchange(writing_, end);
    unwritten_ = 0;
    if (is_regular_) keep_a_tenth_free(disk_.file, 0, disk_.name);
  }

  static constexpr std::int64_t kWriteBackBytes = 16 << 20;

  const OpenDisk& disk_;
  std::int64_t size_;
  bool is_regular_;
  std::int64_t written_ = 0, writing_ = 0;  ///< the ends of these two parts
  std::int64_t unwritten_ = 0;              ///< bytes
  std::vector<std::byte> buffer_{kChunkBytes};
};

}  // namespace

void send_disks(actors::ports::DiskMove move, const std::vector<OpenDisk>& disks,
                Connections& connections, std::int64_t bytes_s, Counters& counters) {
  connections.blocks.write(bytes_of(Hello{.move = move, .disks = std::ssize(disks)}));
  std::vector<std::int64_t> sizes;
  for (const OpenDisk& disk : disks) {
    counters.total_bytes += data_in(disk.file, sizes.emplace_back(size_of(disk.file)));
    connections.blocks.write(bytes_of(sizes.back()));
  }
  Sender sender{connections, bytes_s, counters};
  for (const auto& [disk, size] : std::views::zip(disks, sizes))
    sender.send(disk, size);
  if (read_value<std::int64_t>(connections.blocks) != move)
    throw std::runtime_error{"the target has not confirmed the copy"};
}

// If one thread fails, it cuts the connection of the other one, and its own error counts.
void receive_disks(actors::ports::DiskMove move, const std::vector<OpenDisk>& disks,
                   Connections& connections, Counters& counters) {
  if (read_value<Hello>(connections.blocks) != Hello{.move = move, .disks = std::ssize(disks)})
    throw std::runtime_error{"the source has another order, or another version of nemuri"};
  std::vector<std::int64_t> sizes;
  for (const OpenDisk& disk : disks) {
    counters.total_bytes += sizes.emplace_back(read_value<std::int64_t>(connections.blocks));
    resize(disk, sizes.back());
  }
  std::atomic<bool> has_failed = false;
  auto hashing = std::async(std::launch::async, [&] {
    try {
      BlockHasher hasher = hasher_of(connections);
      for (const auto& [disk, size] : std::views::zip(disks, sizes))
        send_hashes(disk, size, connections.hashes, hasher, counters);
    } catch (...) {
      if (has_failed.exchange(true)) return;
      connections.blocks.cut();
      throw;
    }
  });
  try {
    for (const auto& [disk, size] : std::views::zip(disks, sizes))
      Writer{disk, size}.receive(connections.blocks);
  } catch (...) {
    has_failed = true;
    connections.hashes.cut();
    hashing.get();
    throw;
  }
  hashing.get();
  connections.blocks.write(bytes_of(move));
}

}  // namespace tools::copier
