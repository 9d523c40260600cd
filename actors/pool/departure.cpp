#include "actors/pool/departure.h"

#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/local_disks.h"

namespace actors {

namespace {

using Objection = std::optional<Reason>;

const VmActor& actor_of(const Departure& it) {
  return it.pool.vms.at(it.vm).actor;
}

Objection source_is_awake(const Departure& it) {
  return why_none_leaves(it.pool, actor_of(it).host());
}

// For a VM that is on its way or unmanaged, its actor has the better reason.
Objection no_inhibitor(const Departure& it) {
  if (!it.has_ticket && actor_of(it).state() != VmState::running) return {};
  const Inhibitor* one = keeps_in_place(it.pool, it.vm, it.motive);
  return one ? Objection{one->reason()} : std::nullopt;
}

// The hold and the return threshold. A VM with a ticket has no request if its samples are missing.
Objection actor_agrees(const Departure& it) {
  const VmActor& actor = actor_of(it);
  if (!it.has_ticket) return actor.objection(it.now, it.pool.settings, it.motive);
  if (saves_power(it.motive) && !actor.request()) return Reason{ReasonCode::held_to_measure};
  return {};
}

Objection source_can_send(const Departure& it) {
  return why_source_keeps(it.pool, it.vm);
}

// The list of its files needs the metadata of its snapshots, so that must be back, too.
Objection disks_are_settled(const Departure& it) {
  const HostId& home = actor_of(it).host();
  const bool is_settled = !it.pool.hosts.at(home).unsettled_disks.contains(it.vm) &&
                          !(it.pool.restores.contains(it.vm) && copies_disks(it.pool, it.vm));
  if (is_settled) return {};
  return Reason{.code = ReasonCode::disks_at_work, .about = home.text};
}

constexpr std::array kChecks{source_is_awake, no_inhibitor, actor_agrees, disks_are_settled,
                             source_can_send};

}  // namespace

std::optional<Reason> why_stays(const Departure& departure) {
  for (const auto check : kChecks)
    if (Objection why = check(departure)) return why;
  return std::nullopt;
}

}  // namespace actors
