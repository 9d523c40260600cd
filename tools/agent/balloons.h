// Carries out what the MemoryManager decides. A file in the state folder marks each VM that it has
// paused, so that the next agent resumes it. The controller sees such a pause by the mark in the
// domain (drivers/pause_mark.h).
#pragma once

#include <set>

#include "tools/agent/local_libvirt.h"

namespace tools::agent {

class Balloons {
 public:
  /// `changed` gets each VM that was told something.
  Balloons(reactor::Loop& loop, const AgentSettings& settings, LocalLibvirt& libvirt,
           std::function<void(const actors::VmId&)> changed);

  void follow(actors::ports::MemoryPlan plan) { manager_.follow(loop_.now(), std::move(plan)); }
  void take(const HostCounters& host, const DomainList& domains);
  /// Adds the needs and balloons.
  void complete(actors::ports::HostSample& sample) const;
  /// See MemoryManager::hand_back(). Wait until is_idle() afterwards.
  void hand_back();
  bool is_active() const { return manager_.is_active(); }
  bool is_idle() const { return busy_.empty(); }

 private:
  void carry_out(const actors::agent::MemoryActions& actions);
  void finish(const actors::agent::MemoryAction& action,
              const reactor::Result<reactor::Unit>& result);
  void keep_holes_open();
  void mark_paused(const actors::VmId& vm, bool paused);

  reactor::Loop& loop_;
  LocalLibvirt& libvirt_;
  const std::function<void(const actors::VmId&)> changed_;
  const std::string state_dir_;
  std::string khugepaged_;  ///< the file for keep_holes_open(); empty: nothing to do
  const actors::Kib ram_, huge_pages_;
  actors::agent::MemoryManager manager_;
  std::set<actors::VmId> paused_;
  std::set<std::pair<actors::VmId, actors::agent::MemoryAction::Kind>> busy_;  ///< calls that run
};

/// False: the domain has a job, or its QEMU hangs. Blocks.
bool allows_changes(virDomainPtr domain);
/// Changes only the running domain. Blocks. Errors: refused.
reactor::Result<reactor::Unit> change_memory(virDomainPtr domain,
                                             const actors::agent::MemoryAction& action,
                                             const actors::HostId& host);

}  // namespace tools::agent
