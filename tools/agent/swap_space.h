// Finds the swap that the operator has approved for guests, and checks that it is fit for them.
// Source: memory.md.
#pragma once

#include "actors/ports/memory.h"
#include "tools/agent/agent_settings.h"

namespace tools::agent {

/// The reads that some disks have completed since the boot, for any program.
struct DiskReads {
  std::int64_t count = 0;
  std::int64_t took_ms = 0;  ///< the sum of their latencies
  void add(const DiskReads& other) {
    count += other.count;
    took_ms += other.took_ms;
  }
};

struct ApprovedSwap {
  actors::ports::SwapSpace space;  ///< its size includes what is in use
  actors::Kib used{};
  DiskReads reads{};  ///< of its disks
};

/// Reads only small files of /proc and /sys.
ApprovedSwap read_approved_swap(const AgentSettings& settings);

/// Estimates how long a guest waits for one major page fault, as the recent mean latency of the
/// swap's disks. Linux 6.1 does not report that wait, and a fixed time would hide a slow disk.
class FaultLatency {
 public:
  void note(const DiskReads& reads);
  std::int64_t us() const { return us_; }

 private:
  static constexpr std::int64_t kLeastUs = 100;  ///< that of an NVMe SSD, with Linux and KVM
  DiskReads before_;
  std::int64_t us_ = kLeastUs;
};

}  // namespace tools::agent
