// Keeps the definitions of all VMs up to date. It reads a definition when its VM has started,
// stopped or moved, and again each minute. It asks each host for one definition at a time.
#pragma once

#include "actors/pool/pool.h"
#include "tools/daemon/recover/definitions.h"

namespace recover {

class DefinitionCache {
 public:
  DefinitionCache(actors::ports::Hypervisor& hypervisor, Definitions& definitions)
      : hypervisor_(hypervisor), definitions_(definitions) {}

  /// `wall`: the time since 1970.
  void tick(reactor::Instant now, reactor::Duration wall, const actors::Pool& pool);

 private:
  struct Read {
    HostId host;
    std::int64_t domain_id = 0;  ///< 0: the VM is shut off
    reactor::Instant again{};
  };
  struct Wanted {
    VmId vm;
    bool runs = false;
    std::optional<std::string> unmovable;
  };

  std::optional<HostId> host_of(const VmId& id, const actors::VmEntry& vm) const;
  void find_due(reactor::Instant now, const actors::Pool& pool);
  void read(const HostId& host, const Wanted& wanted);
  void forget_deleted(reactor::Duration wall, const actors::Pool& pool);
  void put(const VmId& vm, Definition definition);

  actors::ports::Hypervisor& hypervisor_;
  Definitions& definitions_;
  std::map<VmId, Read> reads_;
  std::map<HostId, std::map<VmId, Wanted>> due_;
  std::set<HostId> asked_;
  reactor::Instant next_scan_{};
  std::string last_error_;  ///< only prevents repeated lines in the log
};

}  // namespace recover
