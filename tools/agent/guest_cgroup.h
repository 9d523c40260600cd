// The cgroup v2 of a domain: what it has in swap, how long it waits for that, and the files by
// which Linux takes or protects its memory. Source: swap.md.
#pragma once

#include <map>
#include <optional>

#include "actors/agent/guest_reading.h"
#include "tools/agent/agent_settings.h"
#include "tools/agent/files.h"

namespace tools::agent {

/// The folder of the domain's cgroup. None: libvirt has not made one, or the host has cgroup v1.
std::optional<std::string> cgroup_of(const AgentSettings& settings, std::int64_t pid);

class SwapReader {
 public:
  /// `process`: QEMU's folder in /proc.
  SwapReader(std::string cgroup, std::string process);

  /// Sets `swapped` and `stall_us`. Adds the pages that are in RAM, but not mapped by QEMU, to
  /// `resident`. Call this each second. `fault_us`: see FaultLatency.
  void complete(actors::agent::GuestReading& reading, std::int64_t fault_us);
  /// The space that the guest takes in swap. A page that is back in RAM may still have its place.
  actors::Kib slots() const { return slots_; }
  /// The next call reads all counters, because pages may have come back unnoticed.
  void touch() { unchanged_ = kMaxUnchanged; }

 private:
  static constexpr int kMaxUnchanged = 10;
  void read_all(std::int64_t fault_us);

  std::string cgroup_, process_;
  int unchanged_ = kMaxUnchanged;  ///< calls since read_all()
  actors::Kib mapped_, slots_, swapped_, unmapped_;
  std::int64_t faults_ = 0, pressure_us_ = 0, stall_us_ = 0;
};

/// Lets Linux move about `amount` of the guest's coldest pages to swap. Blocks for up to about half
/// a second.
Failure reclaim_from(const std::string& cgroup, actors::Kib amount);

/// Sets memory.low of these cgroups, by their folders. A protection counts only as far as the
/// parents have it, so each parent below `root` gets the sum.
void protect(const std::map<std::string, actors::Kib>& cgroups, const std::string& root);

}  // namespace tools::agent
