#include "actors/reconciler/migration_queue.h"

#include <algorithm>
#include <utility>

#include "actors/base/text.h"
#include "actors/policy/filters.h"
#include "actors/policy/tuning.h"
#include "actors/pool/blockers.h"
#include "actors/pool/departure.h"
#include "actors/pool/local_disks.h"
#include "actors/pool/migration_cost.h"

namespace actors {

using enum ReasonCode;
using ports::MigrationMode;

namespace {

// In the line for a slot, a ticket counts as this much older than it is.
Duration head_start(Motive motive) {
  using namespace std::chrono_literals;
  switch (motive) {
    case Motive::asked: return 180s;
    case Motive::overload: return 150s;
    case Motive::idle: return 120s;
    case Motive::evacuation: return 90s;
    case Motive::drain: return 60s;
    case Motive::exchange: return 30s;
    case Motive::rebalance:
    case Motive::found: break;
  }
  return {};
}

// A host copies the disks of one VM at a time, so that its guests still get theirs.
bool waits_for_disk_copy(const Pool& pool, const VmId& id) {
  if (!copies_disks(pool, id)) return false;
  const VmActor& vm = pool.vms.at(id).actor;
  const auto will_copy = [&](const VmId& other) { return copies_disks(pool, other); };
  return moves_disks_now(pool, vm.host()) || moves_disks_now(pool, vm.target()) ||
         std::ranges::any_of(link_users(pool, id), will_copy);
}

// Completes "moves by precopy, because", if nemuri had no choice of the method.
const char* why_no_choice(const Pool& pool, const VmId& id, MigrationMode mode) {
  if (waits_for_memory(pool.vms.at(id))) return "a paused VM cannot move by postcopy";
  if (mode != pool.mode_of(id)) return "the other method is unsafe here; see nemuri doctor";
  if (mode == pool.settings.migration.mode) return "migration.mode says so";
  if (mode == MigrationMode::postcopy) return "the policy paper2011 always does";
  return "a rule, a label or the manager of the VM forbids a postcopy";
}

// The reason for the method of a migration, for the tail.
Reason why_this_method(const Pool& pool, const VmId& id, const TargetChecks::Passed& check) {
  if (check.no_postcopy) return {.code = by_precopy, .detail = *check.no_postcopy};
  if (check.mode == MigrationMode::automatic)
    return {pool.vms.at(id).switches_at_once ? postcopy_chosen : precopy_chosen};
  return {.code = method_is_fixed,
          .about = std::string{name_of(check.mode)},
          .detail = why_no_choice(pool, id, check.mode)};
}

}  // namespace

// The oldest ticket comes first. A stronger motive gives only a head start, so that no VM starves.
// A long line moves only when a migration has ended, or has become overdue.
void MigrationQueue::start_ready(bool tick) {
  if (pool_.waiting().empty()) return;
  constexpr Duration kLineEvery{5'000};
  const bool line_moves =
      tick && (pool_.slots(Slot::held) != slots_held_ || context_.now >= look_at_line_at_);
  std::set<std::tuple<reactor::Instant, std::size_t, VmId>> line;
  const auto add = [&](const std::set<VmId>& vms) {
    for (const VmId& id : vms)
      if (const VmActor& vm = pool_.vms.at(id).actor;
          vm.state() == VmState::waiting && (line_moves || !vm.stands_in_line()))
        line.emplace(vm.since() - head_start(vm.motive()),
                     pool_.hosts.at(vm.target()).admission.place_of(id), id);
  };
  if (tick) add(pool_.waiting());
  for (const Host* host : context_.queue.hosts())
    add(host->use.coming);
  for (const auto& [rank, ticket, id] : line) {
    const VmActor& vm = pool_.vms.at(id).actor;
    if (vm.state() != VmState::waiting) continue;
    const Host& target = pool_.hosts.at(vm.target());
    if (auto why = why_none_leaves(pool_, vm.host()))
      vms_.tell(id, Refused{*std::move(why)});
    else if (target.actor.answers() && !target.waits_for_uncordon() &&
             target.capabilities.answered(context_.now) && pool_.connected(vm.host()) &&
             take_slot(id, vm, tick || pool_.slots(Slot::awaited) == 0))
      start_or_refuse(id);
  }
  if (!line_moves) return;
  slots_held_ = pool_.slots(Slot::held);
  look_at_line_at_ = context_.now + kLineEvery;
}

bool MigrationQueue::take_slot(const VmId& id, const VmActor& vm, bool first_in_line) {
  if (vm.slot() == Slot::held || !first_in_line) return vm.slot() == Slot::held;
  const LinkTurn turn = link_turn(context_.now, pool_, id);
  pool_.vms.at(id).switches_at_once = turn == LinkTurn::switches;
  std::optional<Reason> why_not;
  if (const bool for_disks = waits_for_disk_copy(pool_, id); for_disks || turn == LinkTurn::waits) {
    why_not = Reason{for_disks ? awaits_disk_copy : awaits_link};
    if (vm.motive() == Motive::overload) free_link_for(id);
  } else if (!has_free_slot(pool_, vm)) {
    why_not = Reason{no_slot};
  }
  schedule(id, std::move(why_not));
  return vm.slot() == Slot::held;
}

// No `why_not`: the VM gets its slot.
void MigrationQueue::schedule(const VmId& id, std::optional<Reason> why_not) {
  const VmActor& vm = pool_.vms.at(id).actor;
  const bool waits = why_not.has_value(), waited = vm.slot() == Slot::awaited;
  vms_.tell(id, Scheduled{std::move(why_not)});
  if (waits != waited) vms_.tell_admission(vm.target(), Deferred{id, waits});
}

// A drain has no hurry, and a later review plans it again.
void MigrationQueue::free_link_for(const VmId& id) {
  for (const VmId& other : link_users(pool_, id))
    if (const Migration* migration = pool_.migration_of(other);
        migration && pool_.vms.at(other).actor.motive() == Motive::drain &&
        migration->time_left(context_.now) > tuning::kShortestOverload)
      migrations_.cancel(other, "an overload needs its link for " + as_name(pool_.name_of_vm(id)));
}

// Migrations that hang keep their slots. The VM's cool-down lets its target sleep again. A copy of
// disks may take hours, and has its own limits.
void MigrationQueue::expire() {
  constexpr Duration kMaxWait{600'000}, kMaxWaitWithDisks = std::chrono::hours{24};
  if (pool_.slots(Slot::awaited) == 0) return;
  for (const VmId& id : std::vector(pool_.waiting().begin(), pool_.waiting().end())) {
    const VmActor& vm = pool_.vms.at(id).actor;
    const Duration max_wait = copies_disks(pool_, id) ? kMaxWaitWithDisks : kMaxWait;
    if (vm.slot() == Slot::awaited && context_.now - vm.queued_at() >= max_wait)
      vms_.tell(id, MoveFailed{{slot_timed_out, {max_wait.count()}}});
  }
}

// Checks again that the VM may move: much may have changed since the target admitted it.
void MigrationQueue::start_or_refuse(const VmId& id) {
  const VmActor& vm = pool_.vms.at(id).actor;
  auto why = why_stays({context_.now, pool_, id, vm.motive(), true});
  if (!why)
    why = why_not({pool_, pool_.hosts.at(vm.target()), id, Partners::follow, Asker::holder});
  if (why) return vms_.tell(id, Refused{*std::move(why)});
  const auto passed = checks_.check(id);
  if (!passed) return;
  // The slot was for a postcopy, which may share its link. The check has shown that it must copy.
  if (const Vm& known = pool_.vms.at(id); known.switches_at_once && known.qemu_differs)
    return schedule(id, Reason{awaits_link});
  start(id, *passed);
}

// Says so if an urgent VM starts before others that have waited longer for the same link.
void MigrationQueue::report_overtaking(const VmId& id) {
  const VmActor& vm = pool_.vms.at(id).actor;
  if (!is_urgent(vm.motive())) return;
  std::set<VmId> others = pool_.hosts.at(vm.target()).use.coming;
  others.merge(std::set{pool_.hosts.at(vm.host()).use.leaving});
  const std::int64_t passed = std::ranges::count_if(others, [&](const VmId& one) {
    const VmActor& other = pool_.vms.at(one).actor;
    return other.stands_in_line() && other.since() < vm.since();
  });
  if (passed > 0) context_.report(id, vm.host(), {takes_slot_first, {passed}});
}

void MigrationQueue::start(const VmId& id, const TargetChecks::Passed& check) {
  const VmActor& vm = pool_.vms.at(id).actor;
  const HostId target = vm.target();
  vms_.tell_admission(target, Starting{id});
  if (vm.state() != VmState::waiting) return;  // the ticket is gone
  budget_.begun(context_.now, pool_.settings.flapping);
  Vm& known = pool_.vms.at(id);
  const Kib swapped = pool_.hosts.at(vm.host()).load.guest(id).swapped;
  known.shared_link = swapped > known.max_memory / 64;  // it then waits for a disk, too
  for (const VmId& other : link_users(pool_, id))
    known.shared_link = pool_.vms.at(other).shared_link = true;
  report_overtaking(id);
  const bool switches = known.switches_at_once && check.mode == MigrationMode::automatic;
  migrations_.begin(id, switches ? MigrationMode::postcopy : check.mode,
                    why_this_method(pool_, id, check), check.copies_disks);
}

}  // namespace actors
