#include "tools/agent/copier/chunks.h"

#include <fcntl.h>
#include <openssl/evp.h>

#include <cstring>

#include "tools/agent/copier/failure.h"

namespace tools::copier {

namespace {

const unsigned char* as_openssl(std::span<const std::byte> bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

}  // namespace

bool is_zero(std::span<const std::byte> bytes) {
  return bytes.empty() || (bytes.front() == std::byte{} &&
                           std::memcmp(bytes.data(), bytes.data() + 1, bytes.size() - 1) == 0);
}

BlockHasher::BlockHasher(const HashKey& key) : cipher_(EVP_CIPHER_CTX_new(), EVP_CIPHER_CTX_free) {
  if (EVP_EncryptInit_ex(cipher_.get(), EVP_aes_128_gcm(), nullptr, as_openssl(key), nullptr) != 1)
    refuse("OpenSSL has no AES-GCM");
}

// The nonce may be the same for all blocks, because only the two copiers see the hashes.
BlockHash BlockHasher::hash(std::span<const std::byte> block) {
  constexpr std::array<unsigned char, 12> kNonce{};
  BlockHash out{};
  if (is_zero(block)) return out;
  int length = 0;
  if (EVP_EncryptInit_ex(cipher_.get(), nullptr, nullptr, nullptr, kNonce.data()) != 1 ||
      EVP_EncryptUpdate(cipher_.get(), nullptr, &length, as_openssl(block),
                        static_cast<int>(block.size())) != 1 ||
      EVP_EncryptFinal_ex(cipher_.get(), nullptr, &length) != 1 ||
      EVP_CIPHER_CTX_ctrl(cipher_.get(), EVP_CTRL_GCM_GET_TAG, out.size(), out.data()) != 1)
    refuse("OpenSSL cannot compute a hash");
  out.front() |= std::byte{1};
  return out;
}

std::int64_t size_of(const reactor::Fd& file) {
  const off_t end = lseek(file.get(), 0, SEEK_END);
  check_call(end >= 0, "cannot read the size of a disk");
  return end;
}

// After a write that has failed, the page cache may have what the disk lacks.
ChunkReader::ChunkReader(const reactor::Fd& file, std::int64_t bytes) : file_(file), size_(bytes) {
  posix_fadvise(file.get(), 0, 0, POSIX_FADV_DONTNEED);
}

// A block device knows no holes, and says EINVAL.
bool ChunkReader::next() {
  constexpr auto kChunk = static_cast<std::int64_t>(kChunkBytes), kAhead = 8 * kChunk;
  offset_ += kChunk;
  if (offset_ >= size_) return false;
  if (next_data_ < offset_ || offset_ == 0) {
    next_data_ = lseek(file_.get(), offset_, SEEK_DATA);
    if (next_data_ < 0) next_data_ = errno == ENXIO ? size_ : offset_;
  }
  const bool was_hole = std::exchange(is_hole_, next_data_ >= std::min(offset_ + kChunk, size_));
  if (is_hole_ && !was_hole) std::ranges::fill(buffer_, std::byte{});
  if (is_hole_) return true;
  posix_fadvise(file_.get(), offset_ + kAhead, kChunk, POSIX_FADV_WILLNEED);
  const ssize_t got = pread(file_.get(), buffer_.data(), length(), offset_);
  check_call(got >= 0, "cannot read a disk");
  if (std::cmp_not_equal(got, length())) throw std::runtime_error{"a disk has become shorter"};
  posix_fadvise(file_.get(), offset_, kChunk, POSIX_FADV_DONTNEED);
  return true;
}

std::size_t ChunkReader::length() const {
  return std::min(kChunkBytes, static_cast<std::size_t>(size_ - offset_));
}

std::span<const std::byte> ChunkReader::block(std::size_t number) const {
  const std::size_t begin = number * kBlockBytes;
  return std::span{buffer_}.subspan(begin, std::min(kBlockBytes, length() - begin));
}

}  // namespace tools::copier
