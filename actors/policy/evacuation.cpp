#include "actors/policy/evacuation.h"

#include <algorithm>

#include "actors/policy/cluster_view.h"
#include "actors/pool/doubt.h"
#include "actors/ports/text.h"

namespace actors {

namespace {

/// Why a VM leaves, or why it cannot.
struct Need {
  Reason leaves, stays;
  Partners partners = Partners::follow;
};

bool start_needs_room(const HostView& room) {
  const auto waits = [](const auto& vm) { return vm.second.step == StartStep::no_room; };
  return room.used.memory > room.most.memory && std::ranges::any_of(room.host->to_start, waits);
}

std::optional<Need> why_leave(const Pool& pool, const ClusterView& cluster, const Host& host,
                              const VmId& vm) {
  const std::string& there = host.name().text;
  const std::string name = as_name(pool.name_of_vm(vm));
  if (host.actor.in_maintenance())
    return Need{{.code = ReasonCode::host_maintained, .about = there},
                {.code = ReasonCode::maintained_full, .about = there, .detail = name}};
  if (host.position && !host.to_start.empty() && start_needs_room(cluster.of(host)))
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

}  // namespace

// Moves only as many VMs as the targets have tickets. Later plans move the others. A VM that has no
// place now may have one after these moves.
std::vector<Proposal> evacuate(reactor::Instant now, const Pool& pool,
                               const std::vector<const Host*>& hosts) {
  ClusterView cluster{pool};
  std::vector<Proposal> out, in_vain;
  for (const Host* host : hosts)
    for (const VmId& vm : host->use.residents) {
      const VmActor& actor = pool.vms.at(vm).actor;
      const bool stays = actor.state() == VmState::unmanaged && !host->actor.in_maintenance();
      const bool has_target = !actor.target().text.empty();
      if (!stays && (has_target || actor.fixed(now))) continue;
      auto need = why_leave(pool, cluster, *host, vm);
      if (!need) continue;
      const Host* to = stays ? nullptr : cluster.place(vm, need->partners);
      if (!to) {
        in_vain.emplace_back(Say{host->name(), why_must_stay(pool, vm).value_or(need->stays)});
      } else if (cluster.of(*to).has_ticket() || follows_partner(pool, cluster, vm)) {
        cluster.move(vm, *host, *to);
        out.emplace_back(Move{vm, to->name(), Motive::evacuation, std::move(need->leaves)});
      }
    }
  return out.empty() ? in_vain : out;
}

}  // namespace actors
