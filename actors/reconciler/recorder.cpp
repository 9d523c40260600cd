#include "actors/reconciler/recorder.h"

#include <algorithm>
#include <utility>

namespace actors {

namespace {

// A machine may boot with a clock that is far in the past. An hour later, we believe it.
bool clock_is_behind(const History& history, Duration leads_for) {
  return leads_for < kSlot * kSlotsOfHour &&
         std::ranges::any_of(
             history.vms,
             [&](const auto& vm) {
               return vm.second.last_slot() > history.slot + 2 * kSlotsOfHour;
             });
}

// The VM has probably gone on as before, while no controller saved its load.
void bridge_restart(LoadHistory& history, std::int64_t slot) {
  if (history.length() > 0 && slot - history.last_slot() <= kSlotsOfHour) history.guess_until(slot);
}

}  // namespace

void Recorder::take(const input::Leading& event) {
  for (const auto& [vm, history] : event.histories)
    if (history.is_valid()) pool_.history.vms.insert_or_assign(vm, history);
}

void Recorder::take(const input::Calibrated& event) {
  if (Host* host = pool_.find(event.host)) host->metered = event.watts;
}

void Recorder::tick() {
  const std::int64_t slot = pool_.history.slot_before(context_.now);
  if (std::exchange(pool_.history.slot, slot) == slot) return;
  if (clock_is_behind(pool_.history, context_.now - context_.leads_since)) return;
  for (auto& [id, host] : pool_.hosts)
    record(host);
  if (pool_.history.vms.size() > pool_.vms.size()) forget_old();
}

// A VM that migrates runs slowly, and on two hosts. So its last load counts again.
void Recorder::record(Host& host) {
  for (const VmId& vm : host.use.sorted) {
    const std::optional<Mcores> load = host.load.end_slot(vm);
    if (!load) continue;
    LoadHistory& history = pool_.history.vms[vm];
    // The last controller has recorded this slot. Another load would make all others look older.
    if (history.length() > 0 && history.last_slot() == pool_.history.slot) {
      host.load.expect(vm, history.outlook());
      continue;
    }
    if (context_.now - context_.leads_since < 2 * kSlot)
      bridge_restart(history, pool_.history.slot);
    const bool moves = host.use.moves > 0 && pool_.migration_of(vm);
    history.add(pool_.history.slot, moves ? history.latest() : *load);
    history.add_need(host.load.take_peak_need(vm), pool_.vms.at(vm).max_memory);
    const auto [wait, news] = pool_.vms.at(vm).lack.end_slot();
    history.add_wait(wait);
    if (news) context_.report(vm, news->about.empty() ? host.name() : HostId{news->about}, *news);
    host.load.expect(vm, history.outlook());
  }
}

// A VM that has not run for four times as long as its history covers is unlikely to return. So VMs
// that a build farm creates and deletes do not pile up.
void Recorder::forget_old() {
  std::erase_if(pool_.history.vms, [this](const auto& known) {
    const std::int64_t unseen = pool_.history.slot - known.second.last_slot();
    return std::abs(unseen) > 4 * known.second.length() + kSlotsOfHour / 12;
  });
}

}  // namespace actors
