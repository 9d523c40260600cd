// The functions of Pool that add up the memory of VMs, for the ledger of a host.
#include <algorithm>

#include "actors/pool/memory.h"

namespace actors {

Kib Pool::memory_of(const VmId& id) const {
  return vms.at(id).ordinary_memory() + settings.vm_overhead;
}

// Linux does not count huge pages as part of a process.
Kib Pool::memory_to_copy(const VmId& id) const {
  const Vm& vm = vms.at(id);
  const auto host = hosts.find(vm.actor.host());
  if (host == hosts.end()) return vm.max_memory;
  const Kib used = host->second.load.memory(id) + host->second.load.guest(id).swapped;
  const Kib huge_pages = vm.max_memory - vm.ordinary_memory();
  return used > Kib{} ? std::min(used + huge_pages, vm.max_memory) : vm.max_memory;
}

Kib Pool::full_memory_of(const Host& host) const {
  Kib to_come;
  for (const auto& [vm, start] : host.starts)
    if (!host.use.residents.contains(vm)) to_come += start.memory();
  return to_come + memory_of_guests(host);
}

// A VM that somebody else migrates needs its memory, too, and so does the rest of a lost one.
Kib Pool::memory_of_guests(const Host& host) const {
  Kib others;
  for (const VmId& vm : host.watched()) {
    const Copy& copy = inventory.at(vm).on(host.name());
    const bool counted =
        host.use.residents.contains(vm) || host.starts.contains(vm) || migration_of(vm);
    if (!counted && !is_gone(copy.state)) others += copy.max_memory;
  }
  return others + memory_of_residents(host);
}

Kib Pool::memory_of(const Host& host) const {
  return full_memory_of(host) - gain_by_swap(host, host.use.away);
}

Bindings Pool::bindings_on(const Host& host) const {
  Bindings out;
  for (const VmId& id : host.use.bound)
    if (const auto& binding = vms.at(id).binding()) out.push_back(&*binding);
  for (const auto& [id, start] : host.starts)
    if (start.binding() && !host.use.bound.contains(id)) out.push_back(&*start.binding());
  return out;
}

MemoryLedger Pool::ledger_of(const Host& host) const {
  MemoryLedger out = host.terms.admission.empty_ledger();
  out.book(memory_of(host), bindings_on(host));
  return out;
}

std::optional<Reason> Pool::misfit(const Host& host, const VmId& id, Motive motive,
                                   const Load& ahead) const {
  return host.admission.misfit(limits_for(motive, host.terms.admission), need_of(id) + ahead,
                               bindings_of(vms.at(id).binding()));
}

// QEMUs may use more than their overhead. That counts when half of the reserve is gone.
Kib Pool::memory_of_residents(const Host& host) const {
  const Kib counted = host.use.memory - host.use.huge_pages + beyond_reserve(host) +
                      settings.vm_overhead * std::ssize(host.use.residents);
  const Kib half = settings.memory_reserve / 2;
  const bool is_full = host.actor.info() && host.load.memory() + half > host.actor.info()->memory;
  if (!is_full) return counted;
  const Kib measured =
      host.load.memory_of_programs() + host.load.memory_with_swapped(host.use.sorted);
  return std::max(counted, measured - host.huge_pages() - half);
}

// Linux counts all huge pages as used, but not as part of a VM. They have their own budgets.
Kib Pool::beyond_reserve(const Host& host) const {
  const Kib more = host.load.memory_of_programs() - settings.memory_reserve;
  return more > Kib{} ? std::max(more - host.huge_pages(), Kib{}) : Kib{};
}

}  // namespace actors
