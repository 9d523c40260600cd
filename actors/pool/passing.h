// Questions about migrations that nemuri does not follow, such as their source and target. The
// answers come from the domains that the hosts report (Host::passing).
#pragma once

#include "actors/pool/pool.h"

namespace actors {

struct Ends {
  HostId source, target;
};

/// Returns the source and target of a migration that nemuri does not follow. None: the VM does not
/// migrate, or one of the two hosts is not known yet.
std::optional<Ends> ends_of(const Pool& pool, const VmId& vm);
/// True if the hosts show that this migration is over, and that somebody has started or migrated
/// the VM since.
bool is_overtaken(const Pool& pool, const ports::KeptMove& move);
/// True if the complete VM rests on another host, and the target has nothing of it. If the VM comes
/// to the target later, this migration has not brought it there, so nemuri must not suspend it.
bool has_failed(const Pool& pool, const ports::KeptMove& move);
/// True if nemuri started a migration of the VM from `source` to `target`, and has not seen it end.
bool moved_by_us(const Pool& pool, const VmId& vm, const Ends& ends);
/// True if this domain was left on the host by an earlier migration.
bool is_left_over(const Host& host, const ports::DomainLook& look);
/// Returns the source host if the VM is in a healthy migration that does not involve `host`.
std::optional<HostId> migrates_elsewhere(const Pool& pool, const VmId& vm, const HostId& host);
/// Returns the hosts whose part of the VM is in a state that `is_so` accepts. Parts left by an
/// earlier migration count, too.
std::vector<HostId> hosts_where(const Pool& pool, const VmId& vm,
                                bool (*is_so)(ports::DomainState));
/// True if the hosts have both parts of a postcopy migration. Left-over parts count, too.
bool has_both_parts(const Pool& pool, const VmId& vm);
/// Returns a host that has a copy of the VM, but is neither the source nor the target in `ends`.
/// An incomplete copy counts too, even if an earlier migration left it there.
std::optional<HostId> third_copy_on(const Pool& pool, const VmId& vm, const Ends& ends);
/// A second host that also runs a copy of the VM.
std::optional<HostId> also_runs_on(const Pool& pool, const VmId& vm);
/// A host that still has an incomplete copy from an earlier migration.
std::optional<HostId> left_over_on(const Pool& pool, const VmId& vm);
/// True if any host has the VM in Host::passing. Parts left by earlier migrations do not count.
bool passes(const Pool& pool, const VmId& vm);
/// True if a VM leaves the host and its target is not known yet.
bool leaves_for_nowhere(const Pool& pool, const Host& host);

}  // namespace actors
