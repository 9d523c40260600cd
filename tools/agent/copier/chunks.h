// Reads a file or a block device in chunks, and hashes their blocks. All functions block, and
// throw.
#pragma once

#include <openssl/types.h>

#include <array>
#include <memory>
#include <span>
#include <vector>

#include "reactor/fd.h"

namespace tools::copier {

/// A guest writes blocks of this size. With larger ones, scattered writes would change most blocks.
inline constexpr std::size_t kBlockBytes = 4 << 10;
inline constexpr std::size_t kChunkBytes = 1 << 20;
inline constexpr std::size_t kBlocksOfChunk = kChunkBytes / kBlockBytes;

/// All bits are 0 if and only if the block has only zeros.
using BlockHash = std::array<std::byte, 16>;
using HashKey = std::array<std::byte, 16>;

bool is_zero(std::span<const std::byte> bytes);

/// The hash is GMAC, a universal hash, with a secret key for each copy. So whatever a guest writes,
/// two different blocks have the same hash with a chance below 2^-119.
class BlockHasher {
 public:
  explicit BlockHasher(const HashKey& key);
  BlockHash hash(std::span<const std::byte> block);

 private:
  std::unique_ptr<EVP_CIPHER_CTX, void (*)(EVP_CIPHER_CTX*)> cipher_;
};

std::int64_t size_of(const reactor::Fd& file);

/// Reads one chunk after the other. It leaves nothing in the page cache, because that would push
/// the memory of guests to swap.
class ChunkReader {
 public:
  ChunkReader(const reactor::Fd& file, std::int64_t bytes);

  /// Goes to the next chunk. False: there is none.
  bool next();
  std::int64_t offset() const { return offset_; }
  std::size_t length() const;  ///< only the last chunk is shorter than kChunkBytes
  std::size_t blocks() const { return (length() + kBlockBytes - 1) / kBlockBytes; }
  /// True if the chunk lies in a hole of the file, and so was not read.
  bool is_hole() const { return is_hole_; }
  std::span<const std::byte> block(std::size_t number) const;

 private:
  const reactor::Fd& file_;
  std::int64_t size_;
  std::int64_t offset_ = -static_cast<std::int64_t>(kChunkBytes);
  std::int64_t next_data_ = 0;  ///< there is no data between `offset_` and this
  bool is_hole_ = true;
  std::vector<std::byte> buffer_{kChunkBytes};  ///< all zeros in a hole
};

}  // namespace tools::copier
