#include "actors/pool/memory.h"

namespace actors {

Kib memory_for_vms(const Pool& pool, const Host& host) {
  return std::max(host.ram() - pool.settings.memory_reserve, Kib{});
}

std::optional<ports::MemoryLayout> layout_for_ledger(const Pool& pool, const Host& host) {
  if (!host.memory_layout()) return std::nullopt;
  std::vector<BoundResident> vms;
  for (const VmId& id : host.use.bound)
    if (const auto& binding = pool.vms.at(id).binding())
      vms.push_back({&*binding, host.load.memory(id)});
  return without_bound_vms(*host.memory_layout(), vms);
}

Kib gain_by_swap(const Host& host, Kib cold) {
  if (cold <= Kib{}) return {};
  return std::max(std::min(cold, host.swap.usable) - ports::growth_room_of(host.ram()), Kib{});
}

Kib lack_of_memory(const Host& host, Kib excess, Kib cold) {
  const Kib outside = std::min(cold, host.swap.usable);
  return excess - std::max(outside - ports::growth_room_of(host.ram()) / 2, Kib{});
}

// People also give out more memory than a host has, to guests that never use it. The larger that
// excess is, the more free memory it takes to wait for a boot. A backup's small excess moves no VM.
bool is_short_of_memory(const Pool& pool, const Host& host) {
  constexpr std::int64_t kFreeForExcess = 8;
  if (host.actor.state() != HostState::awake || host.use.residents.empty()) return false;
  const Kib excess = pool.memory_of_guests(host) - memory_for_vms(pool, host);
  if (excess <= Kib{}) return false;
  const Kib lack = lack_of_memory(host, excess, host.use.reclaimable);
  if (lack <= Kib{}) return false;
  const Kib free = host.ram() + host.huge_pages() - host.load.memory();
  return (free < host.ram() / 4 && free / kFreeForExcess < lack) ||
         host.load.swapped() > host.ram() / 100 ||
         host.load.pressure() != ports::MemoryPressure::none;
}

Kib minimum_of(const Pool& pool, const VmId& vm) {
  const Vm& known = pool.vms.at(vm);
  if (!known.requirements || known.requirements->pins_memory) return known.max_memory;
  if (is_excluded(pool.settings, vm, known) || label_fault(*known.requirements))
    return known.max_memory;
  return ports::minimum_by_labels(known.requirements->labels, known.max_memory);
}

// The need comes from a sample of pages, and may be too low by that much.
Kib margin_of(const Vm& vm) {
  return vm.max_memory / 32;
}

Kib given_to(const Pool& pool, const VmId& vm) {
  const Vm& known = pool.vms.at(vm);
  return std::max(known.max_memory - pool.hosts.at(known.actor.host()).load.guest(vm).swapped,
                  Kib{});
}

Kib given_by(const Pool& pool, const Host& host) {
  Kib all = pool.full_memory_of(host);
  if (host.load.swapped() == Kib{}) return all;
  for (const VmId& vm : host.use.sorted)
    all += given_to(pool, vm);
  return all - host.use.memory;
}

Kib needed_on(const Pool& pool, const Host& host) {
  Kib all = given_by(pool, host);
  for (const VmId& vm : host.use.sorted)
    if (const Kib need = host.load.guest(vm).need; need > Kib{})
      all -= std::max(ordinary_part(given_to(pool, vm), pool.vms.at(vm).binding()) - need, Kib{});
  return all;
}

std::string why_not_reclaimed(const Pool& pool, const VmId& vm) {
  const Vm& known = pool.vms.at(vm);
  if (!known.requirements) return "nemuri has not read its definition yet";
  if (known.requirements->pins_memory)
    return "it has huge pages, locked, shared or encrypted memory, or a device of the host";
  if (minimum_of(pool, vm) == known.max_memory) return "a label or conf.yaml exempts it";
  return {};
}

}  // namespace actors
