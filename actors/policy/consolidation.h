// Chooses the hosts that stay on: empties hosts, and opens efficient ones to empty hungry ones.
#pragma once

#include "actors/policy/packer.h"
#include "actors/policy/policy.h"

namespace actors {

class Consolidation {
 public:
  /// `began`: since when the policy watches the pool. `headroom`: CPU that must stay free.
  Consolidation(ClusterView& cluster, reactor::Instant began, Mcores headroom);

  /// Returns the hosts that it has emptied. It tries the most promising hosts, and then a few in
  /// turn. `turn` counts these; keep it for the next call.
  std::vector<Note> run(std::int64_t& turn);
  /// Empties these hosts, as far as that is possible and pays, although their VMs have begun to
  /// leave. Returns those that it has emptied.
  std::vector<Note> resume(const std::vector<HostView*>& hosts);
  /// When the next host that had to wait may be emptied.
  reactor::Instant due() const { return due_; }

  /// Tries to empty the host, whatever it costs. Returns what that would change, or why it fails.
  Reason appraise(HostView& host);

 private:
  reactor::Instant last_arrival(const HostView& host) const;
  reactor::Instant pays_at(const HostView& host) const;
  Duration horizon(const HostView& host) const;
  Millijoules promise(const HostView& host) const;
  bool may_fit_elsewhere(const HostView& host) const;
  bool keeps_spares(std::int64_t max_hosts) const;
  bool drain(HostView& host);
  void drain_several();
  void replace_by(HostView& spare);
  Reason sum(ReasonCode code, const Packer::Mark& since) const;

  ClusterView& cluster_;
  Packer packer_;
  reactor::Instant began_, due_ = reactor::Instant::max();
  Mcores headroom_;
  std::vector<HostView*> candidates_;  ///< may be emptied now; the most promising first
  std::vector<Note> drains_;
};

}  // namespace actors
