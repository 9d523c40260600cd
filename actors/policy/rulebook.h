// Whether the operator's rules let a VM run on a host (`rules` in conf.yaml, and labels).
//
// Make a new one for each plan, because it lists the VMs of each rule.
#pragma once

#include <map>
#include <vector>

#include "actors/pool/pool.h"

namespace actors {

/// Where VMs will be after the moves of a plan. The others stay where they are.
using Planned = std::map<VmId, HostId>;

/// What other VMs do if a rule keeps them together with a VM that leaves.
enum class Partners {
  stay,   ///< they stay, so the VM must not leave them
  follow  ///< they leave the host, too
};

class Rulebook {
 public:
  explicit Rulebook(const Pool& pool);

  /// The rule that forbids this move; none: it is allowed.
  std::optional<std::string> forbids(const VmId& vm, const Host& to, Partners partners,
                                     const Planned& planned = {}) const;
  /// Like forbids() above, for a VM that does not exist yet.
  std::optional<std::string> forbids(const ports::VmNeeds& vm, const Host& to) const;
  /// The VM itself, and those on its host that a rule keeps together with it.
  std::set<VmId> group_of(const VmId& vm, const Planned& planned) const;
  /// True if the VM belongs to a group that must stay together, and the group's first VM is on
  /// another host.
  bool must_join(const VmId& vm, const Planned& planned) const;
  /// The rule for which this VM has to leave its host. If several VMs together break a rule, the
  /// first ones may stay. None: it may stay.
  std::optional<std::string> broken_by(const VmId& vm, const Planned& planned = {}) const;
  /// The `vms` of each rule that names no VM.
  std::vector<std::string> unused() const;
  /// The host of a VM. A migrating VM counts as arrived.
  const HostId& where(const VmId& vm, const Planned& planned = {}) const;

 private:
  struct Entry {
    const VmRule* rule;
    std::vector<VmId> vms{};                   ///< in order
    std::map<HostId, std::int64_t> on_host{};  ///< how many of these VMs

    bool has(const VmId& vm) const;
  };

  std::int64_t others_on(const HostId& host, const VmId& vm, const Entry& entry,
                         const Planned& planned) const;
  bool leaves_partners(const VmId& vm, const HostId& to, Partners partners, const Entry& entry,
                       const Planned& planned) const;

  const Pool& pool_;
  std::vector<Entry> entries_;
};

}  // namespace actors
