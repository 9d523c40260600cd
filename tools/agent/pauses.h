// Carries out what the OomGuard decides. A file in the state folder marks each VM that it has
// paused, so that the next agent resumes it. The controller sees such a pause by the mark in the
// domain (drivers/pause_mark.h).
#pragma once

#include <set>

#include "actors/agent/oom_guard.h"
#include "tools/agent/local_libvirt.h"

namespace tools::agent {

class Pauses {
 public:
  Pauses(reactor::Loop& loop, const AgentSettings& settings, LocalLibvirt& libvirt);

  /// See OomGuard::follow().
  void follow(std::optional<std::vector<actors::VmId>> excluded) {
    guard_.follow(std::move(excluded));
  }
  /// Call this each second. `guests` has a reading for each domain.
  void take(const actors::agent::HostMemory& host, const DomainList& domains,
            actors::agent::GuestReadings guests);
  bool has_paused_a_vm() const { return !paused_.empty(); }
  /// The agent ends. A paused VM stays paused, because it has no room.
  void warn_of_paused() const;
  bool is_idle() const { return busy_.empty(); }

 private:
  using Action = actors::agent::PauseAction;
  void carry_out(const Action& action);
  void finish(const Action& action, const reactor::Result<reactor::Unit>& result);
  void mark_paused(const actors::VmId& vm, bool paused);

  reactor::Loop& loop_;
  LocalLibvirt& libvirt_;
  const actors::HostId host_;
  const std::string state_dir_;
  actors::agent::OomGuard guard_;
  std::set<actors::VmId> paused_;
  std::set<std::pair<actors::VmId, Action::Kind>> busy_;  ///< calls that run
};

/// Returns libvirt's result. Blocks.
int pause_or_resume(virDomainPtr domain, actors::agent::PauseAction::Kind kind,
                    const actors::HostId& host);

}  // namespace tools::agent
