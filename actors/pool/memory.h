// Questions about memory. Plans count a guest with its reservation, but the guest has more while
// its host has room. Source: design.md §13.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

/// The host's RAM without its huge pages and `admission.memory_reserve`.
Kib memory_for_vms(const Pool& pool, const Host& host);
/// The host's layout, as its ledger needs it: see without_bound_vms().
std::optional<ports::MemoryLayout> layout_for_ledger(const Pool& pool, const Host& host);
/// The most that a host admits. With `memory.reclaim`, it keeps room for growth.
Kib memory_to_admit(const Pool& pool, const Host& host);
/// Above this, VMs leave the host.
Kib memory_limit(const Pool& pool, const Host& host);
/// True if VMs must leave: they do not fit, and the host has balloons or little free memory.
bool is_short_of_memory(const Pool& pool, const Host& host);

/// What a guest always keeps, and what it keeps above its need.
Kib minimum_of(const Pool& pool, const VmId& vm);
Kib margin_of(const Vm& vm);
/// True if the guest has a balloon, and has used up half of its margin.
bool runs_short(const Pool& pool, const VmId& vm);
/// What the guest has now.
Kib given_to(const Pool& pool, const VmId& vm);
/// What the VMs on a host have now, and what they need of that. Both include the overheads.
Kib given_by(const Pool& pool, const Host& host);
Kib needed_on(const Pool& pool, const Host& host);
/// True if the host's guests, with those that come, cannot all have their full memory.
bool needs_balloons(const Pool& pool, const Host& host);
/// False while guests must still give memory up for the VMs that come or start.
bool has_made_room(const Pool& pool, const Host& host);
/// False if the reservations have grown so much that has_made_room() would stay false.
bool can_make_room(const Pool& pool, const Host& host);

/// Why nemuri would take no memory from this VM, and what to change. Empty: it would.
std::string why_not_reclaimed(const Pool& pool, const VmId& vm);

}  // namespace actors
