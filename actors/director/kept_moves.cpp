#include "actors/director/kept_moves.h"

#include <algorithm>

#include "actors/inventory/both_ends.h"

namespace actors {

using ports::KeptMove;
using ports::KeptStage;

namespace {

bool has_rebooted(const Host& target, const KeptMove& move) {
  return move.target_boot && target.hello && target.hello->boot.text != *move.target_boot;
}

}  // namespace

// Replaces our list of open migrations. Entries that are over stay, so that a lost VM is reported
// only once.
void KeptMoves::take(const input::Leading& event) {
  std::erase_if(pool_.kept, [](const auto& kept) { return !is_over(kept.second.move.stage); });
  for (const KeptMove& move : event.moves)
    keep(move);
}

// Adds a migration that was read from Redis. If we know that it is over and Redis does not, saves
// its stage again: the VM was lost while Redis was away.
void KeptMoves::keep(const KeptMove& move) {
  if (pool_.migration_of(move.vm)) return;
  const auto [entry, fresh] = pool_.kept.try_emplace(move.vm, Kept{move});
  if (fresh || is_over(move.stage) || pool_.settings.dry_run) return;
  stage_.ask(effect::MarkDefinition{{{}, entry->second.move}});
}

void KeptMoves::settle() {
  const std::map<VmId, Kept> all = pool_.kept;
  for (const auto& [vm, kept] : all) {
    const bool open = !is_over(kept.move.stage);
    if (pool_.migration_of(vm)) {
      pool_.kept.erase(vm);
    } else if (is_whole(vm) && (ends_met(kept.move) || guard_.surveyed())) {
      drop(vm);
    } else if (open && has_failed(pool_, kept.move)) {
      close(pool_.kept.at(vm).move);
    } else if (open && !is_whole(vm)) {
      follow(pool_.kept.at(vm));
    }
  }
}

bool KeptMoves::is_whole(const VmId& vm) const {
  return pool_.vms.contains(vm) && !passes(pool_, vm);
}

void KeptMoves::drop(const VmId& vm) {
  pool_.kept.erase(vm);
  if (!pool_.settings.dry_run) stage_.ask(effect::DropDefinition{vm});
}

// Until both hosts have answered, either of them may still show the VM.
bool KeptMoves::ends_met(const KeptMove& move) const {
  const auto met = [&](const HostId& id) {
    const auto host = pool_.hosts.find(id);
    return host == pool_.hosts.end() || host->second.met;
  };
  return met(move.source) && met(move.target);
}

bool KeptMoves::gone_from_target(const KeptMove& move) const {
  const auto state_at = [&](const HostId& host) {
    const auto& passing = pool_.hosts.at(host).passing;
    const auto part = passing.find(move.vm);
    return part == passing.end() ? ports::DomainState::absent : part->second.state;
  };
  return pool_.hosts.at(move.target).known && has_switched(state_at(move.source)) &&
         is_gone(state_at(move.target));
}

// After a crash, the host's agent soon reports a new boot.
bool KeptMoves::may_report_soon(const Host& host) const {
  constexpr Duration kSaysSoon{30'000};
  return host.actor.state() == HostState::silent && stage_.now - host.actor.since() < kSaysSoon;
}

// If the VM has left its source and the target does not show it, it ended there while no controller
// ran. A person may have ended it, unless the target crashed. We note this at once, because the
// target may reboot while we wait for the other hosts.
void KeptMoves::follow(Kept& kept) {
  const KeptMove move = kept.move;
  const Host* target = pool_.find(move.target);
  const bool named = target && pool_.find(move.source);
  const bool gone = named && gone_from_target(move);
  const bool unsure = gone && may_report_soon(*target);
  if (gone && !unsure && !has_rebooted(*target, move)) kept.ended = true;
  if (!guard_.seen_all()) return;
  if (!named) return tell_not_named(kept);
  if (is_overtaken(pool_, move)) return close(kept.move);
  if (kept.ended) return sightings_.adopt(move, Found::ended);
  if (!unsure) sightings_.adopt(move, passes(pool_, move.vm) ? Found::under_way : Found::nowhere);
}

// Marks the saved migration as over. Its definition stays, because it may be the only one.
void KeptMoves::close(KeptMove& move) {
  move.stage = KeptStage::vanished;
  if (!pool_.settings.dry_run) stage_.ask(effect::MarkDefinition{{{}, move}});
}

void KeptMoves::tell_not_named(Kept& kept) {
  if (std::exchange(kept.told, true)) return;
  const KeptMove& move = kept.move;
  const std::string state{name_of(VmState::unknown)};
  stage_.say(
      {ActorKind::vm,
       move.vm.text(),
       move.name,
       state,
       state,
       {.code = ReasonCode::ends_not_named, .about = move.source.text, .detail = move.target.text},
       {},
       move.source.text});
}

}  // namespace actors
