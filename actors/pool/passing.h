// VMs in migrations that nemuri did not start and does not follow: from which host to which, as far
// as the hosts show it.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

struct Ends {
  HostId source, target;
};

/// Source and target of such a VM. None: it does not migrate, or only one host shows it so far.
std::optional<Ends> ends_of(const Pool& pool, const VmId& vm);
/// True if the hosts show that this migration is over, and that somebody has started or migrated
/// the VM since.
bool is_overtaken(const Pool& pool, const ports::KeptMove& move);
/// True if a migration of ours, whose end nobody has seen, was between these hosts.
bool moved_by_us(const Pool& pool, const VmId& vm, const Ends& ends);
/// True if this domain was left on the host by an earlier migration.
bool is_left_over(const Host& host, const ports::DomainLook& look);
/// Returns the source host if the VM is in a healthy migration that does not involve `host`.
std::optional<HostId> migrates_elsewhere(const Pool& pool, const VmId& vm, const HostId& host);
/// The hosts that have a part of the VM in such a state, even of an earlier migration.
std::vector<HostId> hosts_where(const Pool& pool, const VmId& vm,
                                bool (*is_so)(ports::DomainState));
/// True if two hosts have the two parts of a postcopy migration, even of an earlier one.
bool has_both_parts(const Pool& pool, const VmId& vm);
/// Another host than these two that has the VM or a part of it, even of an earlier migration.
std::optional<HostId> third_copy_on(const Pool& pool, const VmId& vm, const Ends& ends);
/// A second host that also runs a copy of the VM.
std::optional<HostId> also_runs_on(const Pool& pool, const VmId& vm);
/// A host that still has an incomplete copy from an earlier migration.
std::optional<HostId> left_over_on(const Pool& pool, const VmId& vm);
/// True if a host has a part of the VM, except what earlier migrations left.
bool passes(const Pool& pool, const VmId& vm);
/// True if a VM leaves the host and its target is not known yet.
bool leaves_for_nowhere(const Pool& pool, const Host& host);

}  // namespace actors
