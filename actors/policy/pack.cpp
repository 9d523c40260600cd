#include "actors/policy/pack.h"

#include <algorithm>
#include <array>

#include "actors/policy/cluster_view.h"
#include "actors/policy/places.h"
#include "actors/pool/doubt.h"
#include "actors/ports/text.h"

namespace actors {

using reactor::Instant;

namespace {

constexpr std::size_t kMostTries = 7;     // to empty a host, or to find a VM that can leave
constexpr std::size_t kDrainsShare = 10;  // one host in ten is emptied at a time,
constexpr std::size_t kDrainsLeast = 2;   // but at least two
constexpr Duration kWaitEachVm{15'000};   // waiting for this time costs less than a migration

// A host with a single VM is never full: the VM would need as much elsewhere.
bool is_full(const Pool& pool, const Host& host) {
  const std::int64_t all = pool.capacity(host).count;
  const bool busy = host.load.latest().count * 100 >= all * pool.settings.pack_overload_now_pct &&
                    pool.load_pct(host).value_or(0) >= pool.settings.pack_overload_average_pct;
  return host.position && host.actor.state() == HostState::awake && host.use.residents.size() > 1 &&
         (busy || pool.short_of_memory(host));
}

// A move goes on if the VM must leave anyway by now, or if a partner may have left already.
bool leaves_only_to_save(const Pool& pool, const VmId& vm, const Host& host) {
  const auto binds = [&](const RuleGroups::Group& group) {
    return group.rule.together && group.has(vm);
  };
  return pool.vms.at(vm).actor.motive() == Motive::drain && !host.actor.in_maintenance() &&
         host.to_start.empty() && std::ranges::none_of(pool.rules.all(), binds);
}

// Calls off the queued moves of a drain if another VM can no longer leave the host, for example
// because its owner has paused it.
void call_off_drains(const Pool& pool, const Scope& scope, std::vector<Proposal>& out) {
  std::set<VmId> queued = leaving(pool, scope, VmState::asking);
  for (const VmId& vm : leaving(pool, scope, VmState::waiting))
    if (pool.vms.at(vm).actor.slot() == Slot::awaited) queued.insert(vm);
  for (const VmId& vm : queued) {
    const Host& host = pool.hosts.at(pool.vms.at(vm).actor.host());
    const auto stays = std::ranges::find_if(host.use.residents, [&](const VmId& other) {
      return pool.in_state(VmState::unmanaged).contains(other);
    });
    if (stays == host.use.residents.end() || !leaves_only_to_save(pool, vm, host)) continue;
    out.emplace_back(Stay{vm,
                          {.code = ReasonCode::drain_useless,
                           .about = host.name().text,
                           .detail = as_name(pool.name_of_vm(*stays))}});
  }
}

/// The work of one plan() call.
class Packer {
 public:
  Packer(Instant now, const Pool& pool) : now_(now), pool_(pool), cluster_(pool) {}

  std::vector<Proposal> run(const std::vector<const Host*>& full, bool drains) {
    for (const Host* host : full)
      relieve(*host);
    if (proposals_.empty() && drains) drain();
    return std::move(proposals_);
  }

 private:
  using Cost = std::array<std::int64_t, 3>;
  static constexpr Cost kPinned{2, 0, 0};  // the highest, so that other VMs get the few tries

  // Moves one VM in each turn, with those that a rule keeps together with it, until the host is no
  // longer full.
  void relieve(const Host& host) {
    const HostView room = cluster_.of(host);
    if (room.vms < 2 || room.fits({})) return;  // enough VMs are leaving already
    if (auto doubt = why_in_doubt(pool_, host.name())) return say(host, *std::move(doubt));
    const std::vector<VmId> vms = cheapest_first(room);
    for (const VmId& vm : vms)
      if (const Host* to = place_with_partners(vm)) return send_away(vm, host, *to);
    if (vms.empty()) return say(host, figures(ReasonCode::no_vm_may_leave, host));
    say(host, why_must_stay(pool_, vms.front()).value_or(figures(ReasonCode::no_host_free, host)));
  }

  const Host* place_with_partners(const VmId& vm) const {
    const Host* to = cluster_.place(vm, Partners::follow);
    for (const VmId& each : cluster_.group_of(vm))
      if (!to || why_not(pool_, *to, each, Partners::follow, cluster_.planned())) return nullptr;
    return to;
  }

  void send_away(const VmId& vm, const Host& from, const Host& to) {
    const bool in_queue = pool_.vms.at(vm).actor.state() == VmState::asking;
    if (in_queue && !cluster_.of(to).has_ticket()) return;
    for (const VmId& each : cluster_.group_of(vm)) {
      Reason why = figures(ReasonCode::host_overloaded, from);
      why.values.push_back(cluster_.need(each).cpu.count);
      move(each, from, to, Motive::overload,
           pool_.short_of_memory(from) ? memory_left(from, each) : why);
    }
  }

  Reason memory_left(const Host& host, const VmId& vm) const {
    return {.code = ReasonCode::memory_short,
            .values = {host.actor.info()->memory.count - host.load.memory().count,
                       pool_.settings.memory_reserve.count, host.load.memory(vm).count},
            .about = host.name().text};
  }

  Reason figures(ReasonCode code, const Host& host) const {
    return {.code = code,
            .values = {pool_.load_pct(host).value_or(0), pool_.settings.window.count(),
                       pool_.settings.pack_overload_average_pct},
            .about = host.name().text};
  }

  void say(const Host& host, Reason why) {
    proposals_.emplace_back(Say{host.name(), std::move(why)});
  }

  void move(const VmId& vm, const Host& from, const Host& to, Motive motive, Reason why) {
    cluster_.move(vm, from, to);
    proposals_.emplace_back(Move{vm, to.name(), motive, std::move(why)});
  }

  std::vector<VmId> cheapest_first(const HostView& room) const {
    std::multimap<Cost, VmId> by_cost;
    for (const VmId& vm : room.host->use.residents) {
      const std::set<VmId> group = cluster_.group_of(vm);
      const auto fixed = [&](const VmId& one) {
        return pool_.vms.at(one).actor.fixed(now_).has_value();
      };
      if (std::ssize(group) >= room.vms || std::ranges::any_of(group, fixed)) continue;
      const Load need = cluster_.need(group);
      if (!helps(room, need)) continue;
      by_cost.emplace(is_pinned(vm, *room.host) ? kPinned : cost_of_leaving(room, need), vm);
    }
    std::vector<VmId> out;
    for (const auto& [cost, vm] : by_cost)
      if (out.size() < kMostTries) out.push_back(vm);
    return out;
  }

  // True if the rules forbid all other hosts.
  bool is_pinned(const VmId& vm, const Host& here) const {
    return !pool_.rules.all().empty() && std::ranges::all_of(pool_.in_order(), [&](const Host* to) {
      return to == &here || rule_against(pool_, vm, *to, Partners::follow, cluster_.planned());
    });
  }

  // An idle VM takes no CPU from the others, so nothing is gained if it leaves.
  bool helps(const HostView& room, const Load& need) const {
    constexpr Mcores kIdle{20};
    return need.cpu > kIdle || pool_.short_of_memory(*room.host);
  }

  // Of the VMs that use enough to end the overload, the one with the least memory to copy is
  // cheapest. If there is none, the VM that uses the most. If there are only two VMs, either one
  // ends it. The quiet one more often fits on a host that is awake.
  Cost cost_of_leaving(const HostView& room, const Load& need) const {
    const bool swaps = pool_.short_of_memory(*room.host);
    if (room.vms == 2 && !swaps) return {0, need.memory.count, need.cpu.count};
    const bool enough = room.used.cpu <= room.most.cpu + need.cpu &&
                        (!swaps || room.used.memory <= room.most.memory + need.memory);
    return {enough ? 0 : 1, enough ? need.memory.count : 0,
            swaps ? -need.memory.count : -need.cpu.count};
  }

  // Empties hosts whose VMs all fit on other hosts in use. The hosts with the least memory to copy
  // come first.
  void drain() {
    for (const Host* host : pool_.in_order())
      if (host->actor.state() == HostState::awake) awake_.push_back(host);
    if (pool_.settings.power.failover_hosts == 0) cluster_ = ClusterView{pool_, awake_};
    const std::size_t most = std::max(awake_.size() / kDrainsShare, kDrainsLeast);
    std::size_t left = most - std::min(draining(), most), tries = kMostTries;
    for (const Host* host : by_memory())
      if (left > 0 && tries > 0 && all_may_leave(*host)) --(empty(*host) ? left : tries);
  }

  std::size_t draining() const {
    std::set<HostId> out;
    for (const VmState state : {VmState::asking, VmState::waiting, VmState::moving})
      for (const VmId& vm : pool_.in_state(state)) {
        const VmActor& actor = pool_.vms.at(vm).actor;
        if (actor.motive() == Motive::drain || actor.motive() == Motive::evacuation)
          out.insert(actor.host());
      }
    return out.size();
  }

  std::vector<const Host*> by_memory() const {
    std::vector<const Host*> out;
    for (const Host* host : awake_)
      if (may_be_emptied(*host)) out.push_back(host);
    std::ranges::sort(out, {}, [](const Host* host) { return host->use.memory.count; });
    return out;
  }

  static bool may_be_emptied(const Host& host) {
    return host.actor.sleeps_if_empty() && !host.reserve && !host.use.residents.empty() &&
           host.watched().empty() && host.use.moves == 0 && host.admission.tickets_out() == 0 &&
           host.admission.newcomers().empty();
  }

  // False if this plan sends a VM there.
  bool all_may_leave(const Host& host) const {
    const bool same = cluster_.of(host).vms == std::ssize(host.use.residents);
    return same && now_ >= drain_pays_at(pool_, host) &&
           std::ranges::all_of(host.use.residents, [&](const VmId& vm) {
             const Vm& known = pool_.vms.at(vm);
             return known.actor.state() == VmState::resting && !known.actor.fixed(now_) &&
                    !known.attachments.console_open;
           });
  }

  // Moves all VMs of the host, or none. None if it would then stay awake for
  // power.failover_hosts or for the headroom.
  bool empty(const Host& host) {
    const std::size_t moves = proposals_.size();
    const bool no_spare = pool_.settings.power.failover_hosts == 0;
    const std::int64_t needed = no_spare ? 0 : cluster_.hosts_needed();
    if (move_all(host) && (no_spare || cluster_.hosts_needed() < needed) &&
        (pool_.headroom == Mcores{} || cluster_.free_cpu() >= pool_.headroom))
      return true;
    cluster_.undo(moves);
    proposals_.resize(moves);
    return false;
  }

  bool move_all(const Host& host) {
    const Reason why{.code = ReasonCode::host_drained, .about = host.name().text};
    for (const auto& [size, vm] : largest_first(host)) {
      const Host* to = cluster_.place_in_use(vm);
      if (!to || is_better_to_empty(*to, host)) return false;
      move(vm, host, *to, Motive::drain, why);
    }
    return true;
  }

  // A few VMs have just left `host` for `small`, for example in a short overload. They can return
  // soon, so all the other VMs should not follow them.
  bool is_better_to_empty(const Host& small, const Host& host) const {
    const std::int64_t more = std::ssize(host.use.residents) - std::ssize(small.use.residents);
    if (more < 2 || !small.actor.sleeps_if_empty() || small.use.memory >= host.use.memory)
      return false;
    const auto free_at = [&](const VmId& vm) {
      const VmActor& actor = pool_.vms.at(vm).actor;
      return actor.state() == VmState::resting ? actor.free_at() : Instant::max();
    };
    Instant ready = drain_pays_at(pool_, small);
    for (const VmId& vm : small.use.residents)
      ready = std::max(ready, free_at(vm));
    return ready > now_ && ready <= now_ + kWaitEachVm * more;
  }

  // The largest VM comes first, because it is the hardest to place.
  std::multimap<std::int64_t, VmId, std::greater<>> largest_first(const Host& host) const {
    std::multimap<std::int64_t, VmId, std::greater<>> out;
    for (const VmId& vm : host.use.residents)
      out.emplace(HostView{.used = {host.load.needed(vm), pool_.memory_of(vm)},
                           .most = host.terms.admission.most}
                      .fullness(),
                  vm);
    return out;
  }

  Instant now_;
  const Pool& pool_;
  std::vector<const Host*> awake_;
  ClusterView cluster_;
  std::vector<Proposal> proposals_;
};

}  // namespace

Terms Pack::terms(const Pool& pool, const Host& host) const {
  return {.stay = {.hold = pool.settings.hold_default}, .admission = admission_limits(pool, host)};
}

std::vector<Proposal> Pack::plan(Instant now, const Pool& pool, const Scope& scope) const {
  std::vector<const Host*> full;
  std::ranges::copy_if(scope.hosts, std::back_inserter(full),
                       [&](const Host* host) { return is_full(pool, *host); });
  std::vector<Proposal> stays =
      needless_moves(pool, scope, pool.settings.pack_overload_average_pct);
  if (scope.room_changed && !pool.in_state(VmState::unmanaged).empty())
    call_off_drains(pool, scope, stays);
  if (!stays.empty() || (full.empty() && !scope.drains)) return stays;
  return Packer{now, pool}.run(full, scope.drains);
}

}  // namespace actors
