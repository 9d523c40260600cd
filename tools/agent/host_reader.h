// Reads the counters of the host and of its VMs' processes, from /proc and from cgroups.
#pragma once

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "reactor/fd.h"
#include "tools/agent/agent_settings.h"
#include "tools/agent/counters.h"

namespace tools::agent {

/// Reads the host's CPU time and memory use, from the cgroup if --cgroup is set. Fast enough to
/// call on the loop. Errors: refused (the text names the unreadable file).
reactor::Result<HostCounters> read_host(const AgentSettings& settings);

struct HostSize {
  actors::Mcores capacity;
  std::int64_t cores = 0;  ///< online
  actors::Kib memory;
};
/// The capacity comes from the settings; if it is 0 there, it is all cores that are online. The
/// memory is the smaller of RAM and the cgroup's limit.
HostSize read_size(const AgentSettings& settings);

/// Reads the counters of one domain's process. It keeps the files open, because opening them costs
/// more than reading. libvirt writes the PID of each domain into a file. Source: libvirt.md §3.
class ProcessReader {
 public:
  /// `settings` must outlive this object.
  ProcessReader(const AgentSettings& settings, std::string name)
      : settings_(settings), name_(std::move(name)) {}

  /// None: the process cannot be found.
  std::optional<ProcessCounters> read(std::int32_t vcpus);

 private:
  std::optional<ProcessCounters> find_process();
  void find_threads(std::int32_t vcpus);
  std::string folder() const { return settings_.proc + '/' + std::to_string(pid_); }

  const AgentSettings& settings_;
  std::string name_;
  std::int64_t pid_ = 0, started_ = 0;
  reactor::Fd stat_, cgroup_;       ///< `cgroup_`: its cpu.stat, if libvirt has made one
  std::vector<reactor::Fd> vcpus_;  ///< the `schedstat` of each vCPU's thread
  std::uint64_t searches_ = 0;      ///< calls of find_threads() since all were last found
};

// ---- parsers for files in /proc; pure

/// /proc/stat: the busy time of all CPUs in microseconds. The time of guests is part of `user`.
/// Stolen time and waiting for disks do not count.
std::optional<std::int64_t> busy_time(std::string_view stat, std::int64_t ticks_per_second);

struct Memory {
  actors::Kib total, used;  ///< used: memory that is not available for new programs
  actors::Kib free_swap{};
};
/// `arcstats` is the text of /proc/spl/kstat/zfs/arcstats, or empty on a host without ZFS.
std::optional<Memory> memory_use(std::string_view meminfo, std::string_view arcstats = {});

/// Parses /proc/PID/stat. None: the text is malformed, or the process is a zombie or dead.
std::optional<ProcessCounters> process_counters(std::string_view stat,
                                                std::int64_t ticks_per_second);

// ---- cgroups

/// CPU and memory use of a cgroup. This is for hosts that share one machine, such as those of the
/// lab (libvirt.md §3). There, /proc/stat shows the whole machine.
struct CgroupUse {
  std::int64_t cpu_us = 0;
  std::optional<actors::Kib> memory;  ///< without file pages that the kernel can drop at once
  std::optional<actors::Kib> memory_limit;
};

/// v1 has the files cpuacct.usage and memory.usage_in_bytes, v2 has cpu.stat and memory.current.
/// The memory files may be missing, because v1 can have them elsewhere. None: no CPU
/// file.
std::optional<CgroupUse> read_cgroup(const std::string& folder);

}  // namespace tools::agent
