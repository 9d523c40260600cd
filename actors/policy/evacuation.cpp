#include "actors/policy/evacuation.h"

#include <algorithm>

#include "actors/base/text.h"
#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/start_room.h"

namespace actors {

namespace {

/// Why a VM leaves, or why it cannot.
struct Need {
  Reason leaves, stays;
  Partners partners = Partners::follow;
};

// True if a start on this host waits for memory that the VM has.
bool blocks_start(const HostView& host, const VmView& vm) {
  return std::ranges::any_of(host.host->starts, [&](const auto& one) {
    const Start& start = one.second;
    return start.phase() == StartPhase::no_room &&
           StartRoom{host.ledger(), start}.gains_from(vm.memory, vm.bindings);
  });
}

// True if only the lack of a way back keeps the VM from some host.
bool has_one_way_target(const Pool& pool, const VmId& vm) {
  return std::ranges::any_of(pool.in_order(), [&](const Host* host) {
    if (!pool.is_one_way(*host, vm)) return false;  // quicker
    const auto why = why_not({pool, *host, vm});
    return why && why->code == ReasonCode::no_way_back;
  });
}

std::optional<Need> why_leave(const Pool& pool, ClusterView& cluster, const Host& host,
                              const VmId& vm) {
  const std::string& there = host.name().text;
  const std::string name = as_name(pool.name_of_vm(vm));
  if (host.actor.in_maintenance())
    return Need{{.code = ReasonCode::host_maintained, .about = there},
                {.code = ReasonCode::maintained_full, .about = there, .detail = name}};
  if (host.position && !host.starts.empty() && blocks_start(*cluster.find(host), cluster.vm(vm)))
    return Need{{.code = ReasonCode::makes_room, .about = there},
                {.code = ReasonCode::makes_no_room, .about = there, .detail = name}};
  const auto rule = broken_rule(pool, vm, cluster.planned());
  if (!rule) return std::nullopt;
  return Need{
      {.code = ReasonCode::rule_broken, .about = there, .detail = *rule},
      {.code = ReasonCode::rule_stays_broken, .about = there, .detail = name + " (" + *rule + ")"},
      // A VM that leaves to join its group must not leave partners behind here. Otherwise it would
      // move back and forth for ever.
      must_join(pool, vm, cluster.planned()) ? Partners::stay : Partners::follow};
}

// True if this plan already moves a partner of the VM. The VM then queues at once, so that no other
// VM takes its room.
bool follows_partner(const Pool& pool, const ClusterView& cluster, const VmId& vm) {
  return std::ranges::any_of(with_partners(pool, vm), [&](const VmId& other) {
    return cluster.planned().targets.contains(other);
  });
}

// True if the VM would split its `together` group by leaving now.
bool has_fixed_partner(ClusterView& cluster, VmView& vm) {
  return std::ranges::any_of(cluster.group_of(vm),
                             [&](const VmView* other) { return other != &vm && !other->movable; });
}

// The VMs that a rule keeps together with this one, on all hosts. Includes the VM if it has any.
std::vector<VmId> together_with(const Pool& pool, const VmId& vm) {
  std::vector<VmId> out;
  for (const RuleGroups::Group& group : pool.rules.all())
    if (group.rule.together && group.has(vm))
      out.insert(out.end(), group.vms.begin(), group.vms.end());
  return out;
}

// A move goes on if the VM must leave anyway by now, or if a partner has begun to leave.
bool leaves_only_to_save(const Pool& pool, const VmId& vm, const Host& host) {
  const auto has_left = [&](const VmId& partner) {
    const VmActor& actor = pool.vms.at(partner).actor;
    return actor.host() != host.name() || pool.migration_of(partner);
  };
  return pool.vms.at(vm).actor.motive() == Motive::drain && !host.actor.in_maintenance() &&
         host.starts.empty() && std::ranges::none_of(together_with(pool, vm), has_left);
}

// A VM that keeps the host awake, or a partner that has become busy. The burst of another VM is no
// reason to stop: it will pass, and a later review moves that VM, too.
std::optional<VmId> what_stops_drain(const Pool& pool, const VmId& vm, const Host& host) {
  for (const VmId& other : host.use.residents)
    if (pool.in_state(VmState::unmanaged).contains(other) ||
        keeps_in_place(pool, other, Motive::drain))
      return other;
  for (const VmId& partner : together_with(pool, vm))
    if (const VmActor& actor = pool.vms.at(partner).actor;
        actor.state() == VmState::running && !actor.request())
      return partner;
  return std::nullopt;
}

}  // namespace

std::vector<Stay> useless_drains(const ClusterView& cluster) {
  const Pool& pool = cluster.pool();
  const bool has_obstacles = !pool.in_state(VmState::unmanaged).empty() ||
                             !pool.inhibitors.all().empty() || !pool.rules.all().empty();
  std::vector<Stay> out;
  if (!cluster.scope().room_changed || !has_obstacles) return out;
  for (const VmId& vm : queued_to_leave(cluster)) {
    const Host& host = pool.hosts.at(pool.vms.at(vm).actor.host());
    const auto stays = what_stops_drain(pool, vm, host);
    if (!stays || !leaves_only_to_save(pool, vm, host)) continue;
    out.push_back({vm,
                   {.code = ReasonCode::drain_useless,
                    .about = host.name().text,
                    .detail = as_name(pool.name_of_vm(*stays))}});
  }
  return out;
}

// Moves only as many VMs as the targets have tickets. Later plans move the others. A VM that has no
// place now may have one after these moves.
Plan evacuate(ClusterView& cluster) {
  const Pool& pool = cluster.pool();
  std::vector<Note> in_vain;
  for (const Host* host : cluster.scope().hosts)
    for (const VmId& vm : host->use.residents) {
      const VmActor& actor = pool.vms.at(vm).actor;
      const bool stays = actor.state() == VmState::unmanaged && !host->actor.in_maintenance();
      if (!stays && actor.objection(cluster.now(), pool.settings, Motive::evacuation)) continue;
      auto need = why_leave(pool, cluster, *host, vm);
      if (!need) continue;
      const bool waits = !stays && need->partners == Partners::follow &&
                         has_fixed_partner(cluster, cluster.vm(vm));
      if (waits)
        need->stays = {.code = ReasonCode::partner_stays, .detail = as_name(pool.name_of_vm(vm))};
      const auto kept = why_source_keeps(pool, vm);
      HostView* to =
          stays || waits || kept ? nullptr : cluster.place(cluster.vm(vm), need->partners);
      if (!to && !waits && host->actor.in_maintenance() && has_one_way_target(pool, vm))
        need->stays = for_vm({.code = ReasonCode::maintained_one_way, .detail = need->stays.detail},
                             pool.name_of_vm(vm), vm);
      if (!to)
        in_vain.push_back({host->name(), kept.value_or(need->stays)});
      else if (cluster.vm(vm).movable && (to->has_ticket() || follows_partner(pool, cluster, vm)))
        cluster.move(cluster.vm(vm), *to, Motive::evacuation, std::move(need->leaves));
    }
  return cluster.steps() > 0 ? Plan{.moves = cluster.moves()} : Plan{.notes = std::move(in_vain)};
}

}  // namespace actors
