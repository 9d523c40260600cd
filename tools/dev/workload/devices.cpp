#include "tools/dev/workload/devices.h"

#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>

#include "tools/dev/workload/workload.h"

namespace workload {
namespace {

constexpr std::size_t kMaxBlocks = (128 << 20) / sizeof(Block);
constexpr std::size_t kBlocksPerRead = 32;

off_t bytes_of(std::size_t blocks) {
  return static_cast<off_t>(blocks * sizeof(Block));
}

std::size_t blocks_of(int file) {
  const auto blocks = static_cast<std::size_t>(lseek(file, 0, SEEK_END)) / sizeof(Block);
  return std::clamp<std::size_t>(blocks, 1, kMaxBlocks);
}

}  // namespace

Disk::Disk(int file, std::uint64_t first_number)
    : file_(file),
      first_number_(first_number),
      buffer_(kBlocksPerRead),
      numbers_(blocks_of(file)) {}

void Disk::step() {
  const std::lock_guard lock(mutex_);
  if (written_ > 0) {
    check((written_ - 1) % numbers_.size(), 1);
    check(random_() % written_ % numbers_.size(), 1);
  }
  write_next();
}

void Disk::verify() {
  const std::lock_guard lock(mutex_);
  const std::size_t used = std::min<std::size_t>(written_, numbers_.size());
  for (std::size_t first = 0; first < used; first += kBlocksPerRead)
    check(first, std::min(kBlocksPerRead, used - first));
}

void Disk::check(std::size_t first, std::size_t count) {
  if (pread(file_, buffer_.data(), count * sizeof(Block), bytes_of(first)) != bytes_of(count)) {
    ++errors_;
    return;
  }
  for (std::size_t i = 0; i < count; ++i) {
    std::uint64_t& number = numbers_[first + i];
    const auto& words = buffer_[i].words;
    if (number == 0 || std::ranges::count(words, number) == std::ssize(words)) continue;
    std::fprintf(stderr, "workload: bad block after %lu writes: %zu has %lu..%lu instead of %lu\n",
                 written_.load(), first + i, words.front(), words.back(), number);
    ++bad_;
    number = 0;  // so that it is counted once
  }
}

void Disk::write_next() {
  const std::size_t block = written_ % numbers_.size();
  numbers_[block] = first_number_ + written_;
  buffer_[0].words.fill(numbers_[block]);
  if (pwrite(file_, buffer_.data(), sizeof(Block), bytes_of(block)) == bytes_of(1)) {
    ++written_;
  } else {
    ++errors_;
    numbers_[block] = 0;
  }
}

std::string Disk::stat() const {
  return " written_blocks=" + std::to_string(written_) + " bad_blocks=" + std::to_string(bad_) +
         " disk_errors=" + std::to_string(errors_);
}

void Connection::step() {
  if (socket_ < 0 && !connect()) return;
  std::uint32_t gap_ms = 0;
  if (send(socket_, "?", 1, MSG_NOSIGNAL) == 1 &&
      recv(socket_, &gap_ms, sizeof gap_ms, MSG_WAITALL) == sizeof gap_ms) {
    longest_gap_ms_ = std::max(longest_gap_ms_.load(), ntohl(gap_ms));
    ++answers_;
  } else {
    ++broken_;
    disconnect();
  }
}

bool Connection::connect() {
  socket_ = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  if (::connect(socket_, reinterpret_cast<const sockaddr*>(&peer_), sizeof peer_) == 0) return true;
  disconnect();
  return false;
}

void Connection::disconnect() {
  close(socket_);
  socket_ = -1;
}

bool Connection::verify(double timeout_s) const {
  const std::uint64_t before = answers_;
  const double end_s = now_s() + timeout_s;
  while (answers_ == before && now_s() < end_s)
    usleep(50'000);
  return answers_ != before;
}

std::string Connection::stat() const {
  return " tcp_answers=" + std::to_string(answers_) +
         " broken_connections=" + std::to_string(broken_) +
         " longest_tcp_gap_ms=" + std::to_string(longest_gap_ms_);
}

}  // namespace workload
