// What a lab guest does with its disk and its network card. One thread calls step() again and
// again. Another thread may call the other functions meanwhile.
#pragma once

#include <netinet/in.h>

#include <array>
#include <atomic>
#include <cstdint>
#include <mutex>
#include <random>
#include <string>
#include <vector>

namespace workload {

struct alignas(4096) Block {
  std::array<std::uint64_t, 2048> words;
};

/// Fills one block after the other with a new number, so a qcow2 image grows. After 128 MiB, or at
/// the end of a smaller disk, it begins again.
class Disk {
 public:
  /// `first_number` must differ at each boot, because the disk keeps the blocks of the last one.
  Disk(int file, std::uint64_t first_number);

  /// Checks the block that was written last and a random one. Then writes the next block.
  void step();

  /// Checks all blocks that were written.
  void verify();

  std::string stat() const;

 private:
  void check(std::size_t first, std::size_t count);
  void write_next();

  int file_;
  std::uint64_t first_number_;
  std::mutex mutex_;
  std::vector<Block> buffer_;
  std::vector<std::uint64_t> numbers_;  ///< what each block should contain; 0: unknown
  std::minstd_rand random_;
  std::atomic<std::uint64_t> written_ = 0;
  std::atomic<std::uint64_t> bad_ = 0;
  std::atomic<std::uint64_t> errors_ = 0;
};

/// A TCP connection to tools/dev/lab/peer.py. The peer measures the gaps, because the clock of a
/// guest stops while the guest is paused.
class Connection {
 public:
  explicit Connection(sockaddr_in peer) : peer_(peer) {}

  /// Sends a byte and waits for the answer. Connects first, if there is no connection.
  void step();

  /// Waits for a new answer of the peer. Returns false if none comes.
  bool verify(double timeout_s) const;

  std::string stat() const;

 private:
  bool connect();
  void disconnect();

  sockaddr_in peer_;
  int socket_ = -1;
  std::atomic<std::uint64_t> answers_ = 0;
  std::atomic<std::uint64_t> broken_ = 0;
  std::atomic<std::uint32_t> longest_gap_ms_ = 0;
};

}  // namespace workload
