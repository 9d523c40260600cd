// Keeps the definitions of all VMs up to date. It reads a definition when its VM has started,
// stopped or moved, and again each minute; less often above 1 200 VMs. It asks each host for one
// definition at a time. It also copies a VM's UEFI variables and TPM state after each change.
#pragma once
#include "actors/policy/repair_plans.h"
#include "actors/ports/hypervisor.h"

namespace actors::repair {

/// None: the XML is not a definition of this VM.
std::optional<KeptDefinition> definition_of(const VmId& vm, const HostId& host,
                                            const ports::Description& description);

class DefinitionCache {
 public:
  DefinitionCache(ports::Hypervisor& hypervisor, Definitions& definitions)
      : hypervisor_(hypervisor), definitions_(definitions) {}

  /// `wall`: the time since 1970.
  void tick(reactor::Instant now, reactor::Duration wall, const Pool& pool);
  /// Reads this definition at once.
  void refresh(reactor::Instant now, const Pool& pool, const VmId& vm,
               const std::function<void()>& done);
  /// Saves the definitions that the steps will use, before a step removes them from their hosts.
  /// Errors: refused, busy.
  void prepare(const Findings& findings, const ports::Done<reactor::Unit>& done);
  /// Set if a step needs a definition, and the kept one lacks the disks that the operator saw.
  std::optional<reactor::Error> lacks_definition(const VmRepair& vm) const;
  /// Defines and starts a new VM, and keeps its definition. `vm` needs a summary.
  void create(const HostId& host, const ports::Description& vm,
              const ports::Done<reactor::Unit>& done);
  /// Defines or starts the VM from its kept definition.
  void use(const VmRepair& vm, const HostId& host, ports::Definition how,
           const ports::Done<reactor::Unit>& done);

 private:
  /// If this changes, the definition or the state files may have changed.
  struct Version {
    HostId host;
    std::int64_t domain_id = 0;                  ///< 0: the VM is shut off
    std::optional<std::string> state_version{};  ///< as in ports::Attachments
    friend bool operator==(const Version&, const Version&) = default;
  };
  struct Read {
    Version version;
    reactor::Instant again{};
  };

  static Version version_of(const Pool& pool, const HostId& host, const VmId& vm);
  std::optional<HostId> host_of(const VmId& id, const VmEntry& vm) const;
  void find_due(reactor::Instant now, const Pool& pool);
  std::optional<HostId> source_of(const Pool& pool, const VmId& id, const VmEntry& vm) const;
  void read(reactor::Instant now, const Pool& pool, const HostId& host, const VmId& vm,
            const std::function<void()>& done);
  void copy_state(const Pool& pool, const VmId& vm, const Version& version);
  void forget_deleted(reactor::Duration wall, const Pool& pool);

  ports::Hypervisor& hypervisor_;
  Definitions& definitions_;
  std::map<VmId, Read> reads_;
  std::map<VmId, Version> copied_;  ///< when the state files were last read
  reactor::Duration wall_{};        ///< of the last tick
  std::map<HostId, std::set<VmId>> due_;
  std::set<HostId> asked_;
  HostId last_asked_;  ///< the hosts take turns
  reactor::Instant next_scan_{};
};

}  // namespace actors::repair
