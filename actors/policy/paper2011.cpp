#include "actors/policy/paper2011.h"

#include <algorithm>
#include <array>

#include "actors/pool/blockers.h"
#include "actors/pool/departure.h"
#include "actors/pool/inhibited.h"

namespace actors {

using reactor::Instant;

namespace {

bool is_warehouse(const Host& host) {
  return host.actor.config().role == Role::warehouse;
}

/// The work of one plan() call.
class Planner {
 public:
  explicit Planner(const ClusterView& cluster)
      : now_(cluster.now()),
        pool_(cluster.pool()),
        scope_(cluster.scope()),
        plan_{.stays = needless_moves(cluster, pool_.settings.overload_threshold_pct)} {}

  Plan run() {
    for (const Host* warehouse : warehouses())
      if (warehouse->actor.state() == HostState::awake) distribute(*warehouse);
    for (const VmId& vm : requests())
      bring_back(vm);
    return std::move(plan_);
  }

 private:
  // The overloaded warehouse nodes to check, in the order of conf.yaml: all of them if the room on
  // some host has changed.
  std::vector<const Host*> warehouses() const {
    std::vector<const Host*> out;
    for (const Host* host : scope_.room_changed ? pool_.in_order() : scope_.hosts)
      if (is_warehouse(*host) && pool_.overloaded(*host) && host->position) out.push_back(host);
    std::ranges::sort(out, {}, &Host::position);
    return out;
  }

  // The VMs on server nodes that are below their threshold and ask to return, the first to ask
  // first. The paper lets no busy VM return, however steady its load is.
  std::vector<VmId> requests() const {
    std::set<std::pair<Instant, VmId>> in_order;
    for (const Host* host : scope_.hosts) {
      if (is_warehouse(*host)) continue;
      for (const VmId& id : host->use.sorted) {
        const VmActor& vm = pool_.vms.at(id).actor;
        if (!vm.objection(now_, pool_.settings, Motive::idle) && !vm.request()->is_steady)
          in_order.emplace(vm.request()->since, id);
      }
    }
    std::vector<VmId> out;
    out.reserve(in_order.size());
    for (const auto& [since, id] : in_order)
      out.push_back(id);
    return out;
  }

  void distribute(const Host& warehouse) {
    if (underway(warehouse) >= pool_.settings.max_outgoing) return;
    if (auto doubt = why_in_doubt(pool_, warehouse.name()))
      return say(warehouse, *std::move(doubt));
    const std::vector<VmId> vms = greediest_first(warehouse);
    for (const VmId& vm : vms) {
      const Host* target = free_server_node(vm);
      if (!target) continue;
      taken_.insert(target->name());
      plan_.moves.push_back({vm, target->name(), Motive::overload,
                             overload(ReasonCode::host_overloaded, warehouse, vm)});
      return;
    }
    const auto code = vms.empty() ? ReasonCode::no_vm_may_leave : ReasonCode::no_host_free;
    say(warehouse, overload(code, warehouse, {}));
  }

  void say(const Host& host, Reason why) { plan_.notes.push_back({host.name(), std::move(why)}); }

  std::int64_t underway(const Host& warehouse) const {
    return std::ranges::count_if(warehouse.use.leaving, [&](const VmId& id) {
      const VmActor& vm = pool_.vms.at(id).actor;
      return vm.state() != VmState::pending && vm.motive() == Motive::overload;
    });
  }

  // The VM that uses the most CPU probably wants even more (paper §III-C). If it cannot move, the
  // next one moves only if that frees enough CPU.
  std::vector<VmId> greediest_first(const Host& warehouse) const {
    std::vector<std::pair<std::int64_t, VmId>> by_use;
    for (const VmId& vm : warehouse.use.residents)
      if (const auto average = warehouse.load.average(vm, pool_.settings))
        by_use.emplace_back(-average->count, vm);
    std::ranges::sort(by_use);
    const std::int64_t relief =
        pool_.capacity(warehouse).count * pool_.settings.min_relief_pct / 100;
    std::vector<VmId> out;
    for (std::size_t i = 0; i < by_use.size(); ++i) {
      const auto& [use, vm] = by_use[i];
      if (i > 0 && -use < relief) break;
      if (!why_stays({now_, pool_, vm, Motive::overload})) out.push_back(vm);
    }
    return out;
  }

  const Host* free_server_node(const VmId& vm) const {
    const Host* best = nullptr;
    const VmActor& actor = pool_.vms.at(vm).actor;
    for (const Host* host : pool_.in_order()) {
      if (is_warehouse(*host) || host->admission.is_taken(host->terms.admission) ||
          !takes_vms(*host))
        continue;
      if (best && merit(*best, actor) <= merit(*host, actor)) continue;
      if (!taken_.contains(host->name()) && !why_not({pool_, *host, vm})) best = host;
    }
    return best;
  }

  // Lower is better: awake hosts first, then those that are ready sooner, then the order of
  // conf.yaml. Hosts that the VM failed to reach come last. Just before them come hosts that refuse
  // to sleep: they are always awake, and would collect VMs.
  std::tuple<bool, bool, ReadyRank, std::int64_t> merit(const Host& host, const VmActor& vm) const {
    const bool awake = host.actor.state() == HostState::awake;
    return {vm.failed_to_reach(host.name()), host.actor.power().refused_sleep(), ready_rank(host),
            !awake && pool_.settings.power.rotate ? host.actor.record().sleeps() : 0};
  }

  Reason overload(ReasonCode code, const Host& warehouse, const std::optional<VmId>& vm) const {
    Reason why{.code = code,
               .values = {pool_.load_pct(warehouse).value_or(0), pool_.settings.window.count(),
                          pool_.settings.overload_threshold_pct},
               .about = warehouse.name().text};
    if (vm) why.values.push_back(pool_.average(*vm).value_or(Mcores{}).count);
    return why;
  }

  // In the order of conf.yaml: an awake warehouse node with room and a free ticket, else one with
  // room, else one that wakes or can be woken.
  void bring_back(const VmId& id) {
    if (auto stays = why_stays({now_, pool_, id, Motive::idle})) {
      if (!keeps_in_place(pool_, id, Motive::idle)) plan_.stays.push_back({id, *std::move(stays)});
      return;  // an inhibitor has its own line in the tail
    }
    const Host* best = nullptr;
    Reason why{.code = ReasonCode::nowhere_to_go, .values = {kReturnRetry.count()}};
    for (const Host* host : pool_.in_order()) {
      if (!is_warehouse(*host) || !takes_vms(*host) || (best && cost(*best) <= cost(*host)))
        continue;
      if (auto no = why_not({pool_, *host, id})) {
        if (no->code == ReasonCode::end_in_doubt || no->code == ReasonCode::target_cannot_take ||
            no->code == ReasonCode::target_rejected || no->code == ReasonCode::forbidden)
          why = *std::move(no);
      } else if (has_cpu_for(*host, id)) {
        best = host;
      }
    }
    if (!best) return plan_.stays.push_back({id, std::move(why)});
    ++asked_[best->name()];
    plan_.moves.push_back({id,
                           best->name(),
                           Motive::idle,
                           {.code = ReasonCode::returns_to_warehouse, .about = best->name().text}});
  }

  // Paper §III-C knows one load of a warehouse node: "the latest 10-seconds CPU load average". This
  // average still contains a VM that has just left, but the load that the admission uses does not.
  bool has_cpu_for(const Host& warehouse, const VmId& vm) const {
    return warehouse.use.residents.empty() ||
           warehouse.load.recent() + pool_.need_of(vm).cpu <= warehouse.terms.admission.max.cpu;
  }

  std::pair<ReadyRank, bool> cost(const Host& host) const {
    const auto asked = asked_.find(host.name());
    const std::int64_t out =
        host.admission.tickets_out() + (asked == asked_.end() ? 0 : asked->second);
    return {ready_rank(host), out >= host.terms.admission.tickets};
  }

  Instant now_;
  const Pool& pool_;
  const Scope& scope_;
  Plan plan_;
  std::set<HostId> taken_;                ///< by this plan
  std::map<HostId, std::int64_t> asked_;  ///< VMs that this plan sends there
};

}  // namespace

// A busy VM has a server node to itself.
Terms Paper2011::terms(const Pool& pool, const Host& host) const {
  const Settings& settings = pool.settings;
  const bool warehouse = is_warehouse(host);
  Terms out = Policy::terms(pool, host);
  out.spare = !warehouse;
  if (warehouse) out.stay.hold = settings.hold_warehouse;
  if (warehouse) return out;
  out.admission.vms = out.admission.tickets = settings.vms_per_server_node;
  return out;
}

Plan Paper2011::plan(ClusterView& cluster) {
  return Planner{cluster}.run();
}

}  // namespace actors
