// Reads the counters of the host and of its VMs' processes, from /proc and from cgroups.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "reactor/result.h"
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

/// Reads from the processes of domains how long their vCPUs wait. On a full host, libvirt would
/// tell that too late. Also reads their CPU time, for the time when libvirt does not answer.
///
/// libvirt writes the PID of each domain into a file. Source: libvirt.md §3.
class ProcessReader {
 public:
  ProcessReader(std::string proc, std::string pid_folder);

  /// Returns the CPU time of each domain whose process can be found.
  std::map<actors::VmId, ProcessCpu> read(const DomainList& domains);

 private:
  struct Process {
    std::int64_t pid = 0;
    ProcessCpu cpu;
    std::vector<std::string> vcpus{};  ///< the file `schedstat` of each vCPU's thread
  };
  void read_wait(Process& process, std::int32_t vcpus) const;
  std::optional<Process> read_one(const std::string& name, const Process* known) const;
  std::optional<ProcessCpu> read_process(std::int64_t pid) const;

  std::string proc_, pid_folder_;
  std::map<actors::VmId, Process> known_;
};

// ---- parsers for files in /proc; pure

/// /proc/stat: the busy time of all CPUs in microseconds. The time of guests is part of `user`.
/// Stolen time and waiting for disks do not count.
std::optional<std::int64_t> busy_time(std::string_view stat, std::int64_t ticks_per_second);

struct Memory {
  actors::Kib total, used;  ///< used: memory that is not available for new programs
  actors::Kib free_swap{};
};
std::optional<Memory> memory_use(std::string_view meminfo);

/// Parses /proc/PID/stat. None: the text is malformed, or the process is a zombie or dead.
std::optional<ProcessCpu> process_cpu(std::string_view stat, std::int64_t ticks_per_second);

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
