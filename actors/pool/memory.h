// Questions about memory. Source: design.md §13.
//
// With `memory.reclaim`, a host has two figures. Admission counts what is really in RAM now:
// Pool::memory_of(). Whether VMs must leave depends on what would be in RAM if each guest had only
// its reservation there: lack_of_memory().
#pragma once

#include "actors/pool/pool.h"

namespace actors {

/// The host's RAM without its huge pages and `admission.memory_reserve`.
Kib memory_for_vms(const Pool& pool, const Host& host);
/// The host's layout, as its ledger needs it: see without_bound_vms().
std::optional<ports::MemoryLayout> layout_for_ledger(const Pool& pool, const Host& host);

/// How much more a host admits if its guests have `cold` memory that need not be in RAM.
Kib gain_by_swap(const Host& host, Kib cold);
/// The RAM that a host lacks if its VMs have `excess` more than its RAM, and `cold` of their memory
/// need not be in RAM. Up to half of the room for growth may be in use. Not above 0: they fit.
Kib lack_of_memory(const Host& host, Kib excess, Kib cold);
/// True if VMs must leave: they do not fit, and the host swaps or has little free memory.
bool is_short_of_memory(const Pool& pool, const Host& host);

/// What a guest always keeps in RAM, and what it keeps above its need.
Kib minimum_of(const Pool& pool, const VmId& vm);
Kib margin_of(const Vm& vm);
/// The guest's size, without what is in swap.
Kib given_to(const Pool& pool, const VmId& vm);
/// The same for all VMs on a host, and what they need of that. Both include the overheads.
Kib given_by(const Pool& pool, const Host& host);
Kib needed_on(const Pool& pool, const Host& host);

/// Why nemuri would take no memory from this VM on any host. Empty: it would.
std::string why_not_reclaimed(const Pool& pool, const VmId& vm);

}  // namespace actors
