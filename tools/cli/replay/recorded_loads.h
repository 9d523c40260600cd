// Makes a scenario of a journal: the hosts, VMs, loads and settings of a real pool. `nemuri sim`
// then shows what other settings would have saved.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "actors/energy/accounts.h"
#include "actors/pool/pool.h"

namespace tools::cli {

class RecordedLoads {
 public:
  /// Call this after each entry of the journal.
  void look(reactor::Instant now, const actors::Pool& pool);
  /// Writes scenario.yaml and loads.csv.gz. Errors: refused (no load was recorded, or one of the
  /// files exists or cannot be written).
  reactor::Result<reactor::Unit> write(const std::string& folder) const;
  /// CPU time that VMs waited for.
  reactor::Duration lacked() const { return lacked_; }
  std::int64_t joules() const { return books_.sum().total(); }

 private:
  struct HostSeen {
    actors::Role role{};
    std::vector<std::string> labels;
    actors::ports::Watts watts{0, 0, 0, 0};  ///< 0 if it never reported; then no VM fits there
    std::int64_t cores = 1;
    actors::Kib memory{1};
    bool may_sleep = true;
    std::vector<std::int64_t> own_mcores{};  ///< CPU of the host itself, at each look() while awake
  };
  struct VmSeen {
    std::string name;
    actors::HostId on;  ///< its host when the recording begins
    std::int64_t vcpus = 1;
    actors::Kib memory{};
    std::set<std::string> labels{};
    std::vector<std::int64_t> per_mille{};  ///< wanted CPU, as a share of all its vCPUs
  };

  void note_hosts(const actors::Pool& pool);
  void note_loads(const actors::Pool& pool);
  actors::Json hosts() const;
  actors::Json vms() const;
  std::string loads() const;

  std::map<actors::HostId, HostSeen> hosts_;
  std::map<actors::VmId, VmSeen> vms_;
  actors::Settings settings_;
  actors::EnergyAccounts books_{{}};
  reactor::Instant next_{};
  reactor::Duration lacked_{};
  std::size_t looks_ = 0;
};

}  // namespace tools::cli
