// Whether the operator's rules let a VM run on a host (`rules` in conf.yaml, and labels).
#pragma once

#include <map>
#include <vector>

#include "actors/pool/pool.h"

namespace actors {

/// Where VMs will be after the moves of a plan. The others stay where they are.
struct Planned {
  std::map<VmId, HostId> targets;
  std::map<HostId, std::set<VmId>> coming;  ///< the same moves, by target
};

/// What other VMs do if a rule keeps them together with a VM that leaves.
enum class Partners {
  stay,   ///< they stay, so the VM must not leave them
  follow  ///< they leave the host, too
};

/// The host of a VM. A migrating VM counts as arrived.
const HostId& host_of(const Pool& pool, const VmId& vm, const Planned& planned = {});
/// Lists that contain all VMs whose host_of() is this host, and also VMs that leave it.
std::array<const std::set<VmId>*, 3> vms_around(const Host& host, const Planned& planned);
/// The rule that forbids this move; none: it is allowed.
std::optional<std::string> rule_against(const Pool& pool, const VmId& vm, const Host& to,
                                        Partners partners, const Planned& planned = {});
/// The rule that forbids creating this VM on `to`; none: it is allowed.
std::optional<std::string> rule_against(const Pool& pool, const ports::VmRequirements& vm,
                                        const Host& to);
/// The VM itself, and those on its host that a rule keeps together with it.
std::set<VmId> with_partners(const Pool& pool, const VmId& vm, const Planned& planned = {});
/// True if a `together` rule covers the VM, and the rule's first VM is on another host.
bool must_join(const Pool& pool, const VmId& vm, const Planned& planned);
/// Returns the rule that forces this VM to leave its host. None: the VM may stay. If a host has
/// more VMs of a group than a rule allows, the first ones may stay.
std::optional<std::string> broken_rule(const Pool& pool, const VmId& vm,
                                       const Planned& planned = {});
/// A warning for each entry of `exclude`, each rule and each name of `no_moves` that matches no VM.
std::vector<Reason> names_without_vm(const Pool& pool);

}  // namespace actors
