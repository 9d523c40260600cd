#include "actors/pool/memory.h"

namespace actors {

namespace {

// Without its huge pages.
Kib ram_of(const Host& host) {
  return host.info() ? std::max(host.info()->memory - host.huge_pages(), Kib{}) : Kib{};
}

// What is reserved only for earlier or expected peaks.
Kib reserved_for_peaks(const Pool& pool, const Host& host) {
  Kib out;
  for (const VmId& id : host.use.sorted) {
    const Vm& vm = pool.vms.at(id);
    if (vm.reclaimable == Kib{}) continue;
    const Kib present = std::max(host.load.guest(id).need + margin_of(vm), minimum_of(pool, id));
    out += std::max(vm.max_memory - vm.reclaimable - present, Kib{});
  }
  return out;
}

}  // namespace

Kib memory_for_vms(const Pool& pool, const Host& host) {
  return std::max(ram_of(host) - pool.settings.memory_reserve, Kib{});
}

std::optional<ports::MemoryLayout> layout_for_ledger(const Pool& pool, const Host& host) {
  if (!host.memory_layout()) return std::nullopt;
  std::vector<BoundResident> vms;
  for (const VmId& id : host.use.bound)
    if (const auto& binding = pool.vms.at(id).binding())
      vms.push_back({&*binding, host.load.memory(id)});
  return without_bound_vms(*host.memory_layout(), vms);
}

Kib memory_to_admit(const Pool& pool, const Host& host) {
  if (!pool.settings.reclaim) return memory_for_vms(pool, host);
  return std::max(memory_for_vms(pool, host) - ports::safety_of(ram_of(host)) -
                      ports::growth_room_of(ram_of(host)),
                  Kib{});
}

// Half of the room for growth must be left for the time of a boot. Guests can borrow what is only
// reserved.
Kib memory_limit(const Pool& pool, const Host& host) {
  const bool is_squeezed = pool.settings.reclaim && host.load.balloons() > Kib{};
  if (!is_squeezed) return memory_for_vms(pool, host);
  const Kib half = ports::growth_room_of(ram_of(host)) / 2;
  return memory_to_admit(pool, host) + half + std::min(reserved_for_peaks(pool, host), half);
}

// People also give out more memory than a host has, to guests that never use it. The larger that
// excess is, the more free memory it takes to wait for a boot. A backup's small excess moves no VM.
bool is_short_of_memory(const Pool& pool, const Host& host) {
  constexpr std::int64_t kFreeForExcess = 8;
  if (host.actor.state() != HostState::awake || host.use.residents.empty()) return false;
  const Kib counted = pool.memory_of_residents(host);
  if (counted <= memory_to_admit(pool, host)) return false;  // quicker
  const Kib excess = counted - memory_limit(pool, host);
  if (excess <= Kib{}) return false;
  const Kib free = ram_of(host) + host.huge_pages() - host.load.memory();
  return (free < ram_of(host) / 4 && free / kFreeForExcess < excess) ||
         host.load.balloons() > Kib{} || host.load.pressure() != ports::MemoryPressure::none;
}

Kib minimum_of(const Pool& pool, const VmId& vm) {
  const Vm& known = pool.vms.at(vm);
  if (!known.requirements || is_excluded(pool.settings, vm, known)) return known.max_memory;
  if (label_fault(*known.requirements)) return known.max_memory;
  return ports::minimum_by_labels(known.requirements->labels, known.max_memory);
}

Kib margin_of(const Vm& vm) {
  return margin_for(vm.max_memory,
                    vm.requirements ? vm.requirements->balloon : ports::BalloonKind::plain);
}

bool runs_short(const Pool& pool, const VmId& vm) {
  const Vm& known = pool.vms.at(vm);
  const ports::GuestMemory guest = pool.hosts.at(known.actor.host()).load.guest(vm);
  return guest.balloon > Kib{} && given_to(pool, vm) - guest.need < margin_of(known) / 2;
}

Kib given_to(const Pool& pool, const VmId& vm) {
  const Vm& known = pool.vms.at(vm);
  return std::max(known.max_memory - pool.hosts.at(known.actor.host()).load.guest(vm).balloon,
                  Kib{});
}

Kib given_by(const Pool& pool, const Host& host) {
  Kib all = pool.memory_of(host) + host.use.reclaimable;
  if (host.load.balloons() == Kib{}) return all;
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

bool needs_balloons(const Pool& pool, const Host& host) {
  Kib all = pool.memory_of(host) + host.use.reclaimable;
  for (const VmId& vm : host.use.coming)
    all += pool.vms.at(vm).ordinary_memory() + pool.settings.vm_overhead;
  return all > memory_for_vms(pool, host);
}

bool has_made_room(const Pool& pool, const Host& host) {
  if (!pool.settings.reclaim || !needs_balloons(pool, host)) return true;
  Kib all = given_by(pool, host);
  for (const VmId& vm : host.use.coming)
    all += ordinary_part(given_to(pool, vm), pool.vms.at(vm).binding()) + pool.settings.vm_overhead;
  return all <= memory_for_vms(pool, host) - ports::safety_of(ram_of(host));
}

// A balloon stops a little above its reservation.
bool can_make_room(const Pool& pool, const Host& host) {
  if (!pool.settings.reclaim || !needs_balloons(pool, host)) return true;
  Kib all = pool.memory_of(host);
  for (const VmId& vm : host.use.coming)
    all += pool.memory_of(vm);
  const Kib kept = ports::safety_of(ram_of(host)) + ram_of(host) / 200;
  return all <= std::min(memory_limit(pool, host), memory_for_vms(pool, host) - kept);
}

std::string why_not_reclaimed(const Pool& pool, const VmId& vm) {
  const Vm& known = pool.vms.at(vm);
  if (!known.requirements) return "nemuri has not read its definition yet";
  if (minimum_of(pool, vm) == known.max_memory) return "a label or conf.yaml exempts it";
  if (known.requirements->balloon == ports::BalloonKind::none)
    return "it needs <memballoon model='virtio' autodeflate='on'/>, and no huge pages, shared or "
           "locked memory, or device of the host";
  if (pool.hosts.at(known.actor.host()).load.guest(vm).need > Kib{}) return {};
  return "somebody has set its current memory below its maximum, or its guest does not report or "
         "obey; "
         "Linux needs the module virtio_balloon, and Windows the balloon driver of virtio-win with "
         "its service (blnsvr -i)";
}

}  // namespace actors
