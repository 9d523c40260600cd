// Gives a guest its transparent huge pages back after a postcopy, which places single pages. Linux
// would need over an hour for that. Source: libvirt.md §8.
#pragma once

#include <map>

#include "reactor/loop.h"
#include "reactor/result.h"
#include "reactor/thread_pool.h"
#include "tools/agent/agent_settings.h"
#include "tools/agent/counters.h"
#include "tools/agent/process_pages.h"

namespace tools::agent {

/// False if the operator has switched transparent huge pages off.
bool allows_huge_pages(const std::string& sys);

/// Makes one huge page of the 2 MiB at `address`. That reads pages from swap, and fills holes.
/// False: errno says why not.
bool join_pages(const ProcessPages& process, std::uint64_t address);

/// The mappings that ask for huge pages, and have small ones. Blocks.
AddressRanges split_mappings(const std::string& proc, std::int64_t pid);

/// True if the 2 MiB at `address` have no hole, and the process has at least half of them for
/// itself.
bool is_resident(const ProcessPages& process, std::uint64_t address);

/// Joins the pages of each 2 MiB that is resident, so unused memory stays free. Blocks for about
/// `time`, and returns what is left to do.
/// Errors: refused (Linux before 6.1, missing rights, or the process is gone).
reactor::Result<AddressRanges> collapse(const std::string& proc, std::int64_t pid,
                                        AddressRanges ranges, reactor::Duration time);

/// Works on one guest at a time, in steps.
class HugePages {
 public:
  HugePages(reactor::Loop& loop, const AgentSettings& settings);

  /// Call this each second.
  void take(const DomainList& domains);

 private:
  using Left = std::optional<AddressRanges>;  ///< none: the work has not begun
  void work_on(const DomainCounters& domain, Left left);

  const AgentSettings& settings_;
  std::map<actors::VmId, Left> guests_;  ///< those that have migrated here
  bool busy_ = false;
  reactor::ThreadPool thread_;
};

}  // namespace tools::agent
