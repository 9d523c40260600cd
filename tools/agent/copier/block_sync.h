// Makes the target's files equal to the source's, and sends only the blocks that differ. Both
// functions block, and throw.
//
// The copiers have two connections. On the first, the target sends a hash of each block that it
// has. On the second, the source sends each block whose hash is another. So both hosts read their
// disks at the same time, and neither waits for an answer. Blocks of zeros become holes.
//
// NBD cannot hash on the other host. rsync reads the target's file before it begins with the
// source's, and reads holes as data.
#pragma once

#include <atomic>

#include "actors/ports/disks.h"
#include "tools/agent/copier/tls_stream.h"

namespace tools::copier {

struct OpenDisk {
  std::string name;  ///< for messages
  reactor::Fd file;
  bool is_writable = false;  ///< on the target; false: the file must be equal already
};

/// Another process may read these.
struct Counters {
  std::atomic<std::int64_t> total_bytes = 0, compared_bytes = 0, sent_bytes = 0;
};

struct Connections {
  TlsStream hashes, blocks;
};

/// Returns when the target has all blocks on its disks. `bytes_s`: 0 means no limit.
void send_disks(actors::ports::DiskMove move, const std::vector<OpenDisk>& disks,
                Connections& connections, std::int64_t bytes_s, Counters& counters);

/// `disks` are in the same order as on the source.
void receive_disks(actors::ports::DiskMove move, const std::vector<OpenDisk>& disks,
                   Connections& connections, Counters& counters);

}  // namespace tools::copier
