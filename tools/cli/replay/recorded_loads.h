// Makes a scenario of a journal, to see what other settings would have saved. Its hosts and VMs are
// those at the end of the journal, copied as for a dry run.
#pragma once

#include "actors/energy/accounts.h"
#include "tools/sim/experiments/pool_copy.h"

namespace tools::cli {

class RecordedLoads {
 public:
  /// Call this after each entry of the journal.
  void look(reactor::Instant now, const actors::Pool& pool);
  /// None: no load was recorded.
  std::optional<drivers::sim::Scenario> scenario(const actors::Pool& pool) const;
  /// CPU time that VMs waited for.
  reactor::Duration lacked() const { return lacked_; }
  std::int64_t joules() const { return accounts_.sum().total(); }

 private:
  std::map<actors::VmId, actors::HostId> first_hosts_;
  std::map<actors::VmId, std::vector<drivers::sim::LoadStep>> loads_;
  actors::EnergyAccounts accounts_{{}};
  reactor::Instant began_{};
  reactor::Duration length_{}, lacked_{};
};

}  // namespace tools::cli
