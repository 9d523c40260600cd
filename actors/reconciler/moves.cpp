#include "actors/reconciler/moves.h"

#include <algorithm>
#include <utility>

#include "actors/policy/evacuation.h"
#include "actors/policy/memory_moves.h"
#include "actors/pool/blockers.h"
#include "actors/pool/departure.h"
#include "actors/pool/memory.h"

namespace actors {

using enum ReasonCode;

namespace {

// After the last VM has left a host, its load and memory must be measured again.
constexpr Duration kRoomAppears{30'000};

}  // namespace

bool Moves::use_policy() {
  if (std::exchange(policy_name_, pool_.settings.policy) != policy_name_)
    policy_ = policies_(policy_name_);
  return policy_ != nullptr;
}

// Inputs come before the turn measures its hosts, and the target may have changed in the last one.
void Moves::take(const input::MoveAsked& event) {
  if (!pool_.vms.contains(event.vm)) return;
  const Host* target = pool_.find(event.to);
  if (target) {
    vms_.tell_admission(event.to, pool_.measure(*target));
    vms_.offer(event.vm, {event.to, Motive::asked, {moved_by_command}});
  }
  const VmActor& vm = pool_.vms.at(event.vm).actor;
  if (vm.state() != VmState::running && target && !target->actor.answers())
    context_.report(event.vm, vm.host(), {.code = awaits_host, .about = event.to.text});
  if (vm.state() != VmState::running) return;
  const Reason refused{.code = host_unusable, .about = event.to.text};
  context_.report(event.vm, vm.host(), refused);
}

// Without the grace, the policy would soon plan the same move again.
void Moves::take(const input::CancelAsked& event) {
  if (!pool_.vms.contains(event.vm)) return;
  const VmActor& vm = pool_.vms.at(event.vm).actor;
  pool_.inhibitors.give_grace({event.vm}, "`nemuri migrate --cancel` has kept it here",
                              context_.now, context_.now + pool_.settings.hold_manual);
  if (vm.state() == VmState::moving)
    migrations_.cancel(event.vm, "you typed nemuri migrate --cancel");
  else
    vms_.tell(event.vm, Refused{{move_cancelled}});
}

void Moves::set_terms() {
  for (Host* host : context_.queue.hosts()) {
    const StayTerms before = host->terms.stay;
    host->terms = policy_->terms(pool_, *host);
    if (host->terms.stay == before) continue;
    const std::set<VmId> residents = host->use.residents;
    for (const VmId& vm : residents)
      vms_.tell(vm, host->terms.stay);
  }
}

// In a dry run no VM would follow the plan. A simulated copy of the pool plans instead.
void Moves::plan() {
  if (pool_.settings.dry_run) return;
  const std::vector<Host*> touched = context_.queue.hosts();
  const std::vector<const Host*> hosts{touched.begin(), touched.end()};
  told_.clear();
  follow_deferred();
  // This comes first. Otherwise a rule would send a VM that stays after its partner.
  follow(Plan{
      .stays = useless_drains({context_.now, pool_, {hosts, planned_ != context_.room_changes}})});
  clear_out(hosts);
  relieve_memory(touched);
  const bool room_changed = std::exchange(planned_, context_.room_changes) != context_.room_changes;
  ClusterView cluster{context_.now, pool_, {hosts, room_changed}};
  follow(policy_->plan(cluster));
  for (Host* host : touched)
    if (host->stuck) end_stuck(*host);
}

// Moves VMs away for maintenance, for a VM that must start, or for a rule. Runs before the policy
// plans, so that the policy knows of these moves.
void Moves::clear_out(std::vector<const Host*> hosts) {
  std::erase_if(hosts, [this](const Host* host) {
    const bool any_reason =
        host->actor.in_maintenance() || !host->starts.empty() || !pool_.rules.all().empty();
    return !any_reason || host->use.residents.empty() || why_none_leaves(pool_, host->name());
  });
  if (hosts.empty()) return;
  ClusterView cluster{context_.now, pool_, {std::move(hosts)}};
  follow(evacuate(cluster));
}

void Moves::relieve_memory(const std::vector<Host*>& hosts) {
  constexpr Duration kEvery{3'000};
  Scope scope;
  for (Host* host : hosts) {
    if (!host->position || !is_short_of_memory(pool_, *host) ||
        why_none_leaves(pool_, host->name()))
      continue;
    if (context_.now < host->relieve_memory_at) {
      told_.insert(host->name());  // the last note still holds
      continue;
    }
    host->relieve_memory_at = context_.now + kEvery;
    scope.hosts.push_back(host);
  }
  if (scope.hosts.empty()) return;
  ClusterView cluster{context_.now, pool_, std::move(scope)};
  follow(actors::relieve_memory(cluster));
}

void Moves::follow(const Plan& plan) {
  for (const Stay& stay : plan.stays)
    if (pool_.in_state(VmState::running).contains(stay.vm))
      vms_.tell(stay.vm, Declined{stay.why});
    else
      vms_.tell(stay.vm, Refused{stay.why});
  for (const Note& drain : plan.drains)
    if (const Host* host = pool_.find(drain.host); host && !queue_.budget_spent())
      host->actor.report(context_.host_context(), drain.why);
  for (const Move& move : plan.moves) {
    const auto vm = pool_.vms.find(move.vm);
    if (vm == pool_.vms.end() || !pool_.find(move.to))
      refuse_unknown(vm == pool_.vms.end() ? move.vm.text() : move.to.text);
    else if (vm->second.actor.state() == VmState::running && is_blocked(move))
      pool_.deferred.push_back({move, vm->second.actor.host(), context_.now + kRoomAppears});
    else
      follow(move);
  }
  for (const Note& note : plan.notes)
    follow(note);
  if (plan.wakes) spares_.plan(*plan.wakes);
  if (plan.rooms) follow(*plan.rooms);
}

void Moves::follow(const Rooms& rooms) {
  for (auto& [id, host] : pool_.hosts) {
    const auto wanted = rooms.find(id);
    host.swap.wanted_room = wanted == rooms.end() ? Kib{} : wanted->second;
  }
}

// True if the target has no room for the VM yet, or an earlier move to it still waits. The relief
// of an overload waits only for VMs that leave the target; otherwise the policy searches again.
// A VM that returns to a warehouse node never waits here, because it asks again each second.
bool Moves::is_blocked(const Move& move) const {
  if (move.motive == Motive::idle) return false;
  const Host& to = pool_.hosts.at(move.to);
  const auto any_deferred = [&](const auto& test) {
    return std::ranges::any_of(pool_.deferred, test);
  };
  const bool full = pool_.misfit(to, move.vm, move.motive, to.admission.queued()).has_value();
  if (move.motive != Motive::overload)
    return full || any_deferred([&](const auto& other) { return other.move.to == move.to; });
  return full && (!to.use.leaving.empty() ||
                  any_deferred([&](const auto& other) { return other.from == move.to; }));
}

// A move that gets no room in time is refused, and the policy plans again. A move that has waited
// through a pause is dropped. Room appears only on a host that has changed.
void Moves::follow_deferred() {
  constexpr Duration kPause{2'000};
  const auto has_news = [this](const DeferredMove& deferred) {
    const Host* to = pool_.find(deferred.move.to);
    return !to || to->queue.queued || context_.now >= deferred.until;
  };
  if (std::ranges::none_of(pool_.deferred, has_news)) return;
  for (DeferredMove& deferred : std::exchange(pool_.deferred, {})) {
    const Host* to = pool_.find(deferred.move.to);
    if (!has_news(deferred)) {
      pool_.deferred.push_back(std::move(deferred));
      continue;
    }
    const auto vm = pool_.vms.find(deferred.move.vm);
    if (vm == pool_.vms.end() || !to || vm->second.actor.state() != VmState::running ||
        vm->second.actor.host() != deferred.from || context_.now > deferred.until + kPause)
      continue;
    if (!to->use.leaving.empty()) deferred.until = context_.now + kRoomAppears;
    const bool fits = !pool_.misfit(*to, deferred.move.vm, deferred.move.motive);
    if (context_.now < deferred.until && (!fits || is_blocked(deferred.move)))
      pool_.deferred.push_back(std::move(deferred));
    else
      follow(deferred.move);
  }
}

void Moves::refuse_unknown(const std::string& name) {
  if (!bad_proposal_.empty()) return;  // a faulty policy could fill the tail
  bad_proposal_ = name;
  context_.report_pool({.code = bad_proposal, .about = pool_.settings.policy, .detail = name});
}

// Passes the target to the VM's actor. A move that the target would refuse at once ends here,
// because the policy may repeat it in each turn, and each ticket request is a line of the tail.
void Moves::follow(const Move& move) {
  const VmActor& vm = pool_.vms.at(move.vm).actor;
  const Host& to = pool_.hosts.at(move.to);
  if (vm.objection(context_.now, pool_.settings, move.motive) || vm.host() == move.to) return;
  auto why = why_stays({context_.now, pool_, move.vm, move.motive});
  if (!why) why = queue_.budget_spent();
  if (!why)
    why = to.admission.refusal(limits_for(move.motive, to.terms.admission), pool_.need_of(move.vm),
                               bindings_of(pool_.vms.at(move.vm).binding()));
  if (why && move.motive == Motive::idle) return vms_.tell(move.vm, Declined{*why});
  if (why) return follow(Note{vm.host(), *why});
  if (to.terms.spare && Pool::needed_by(to) == 0) spares_.demanded();
  vms_.offer(move.vm, {move.to, move.motive, move.why});
}

// The policy repeats its notes in each turn, but the tail shows each only once. Only the first
// note about a host in a plan counts.
void Moves::follow(const Note& note) {
  if (!pool_.find(note.host)) return refuse_unknown(note.host.text);
  Host& host = pool_.hosts.at(note.host);
  if (!told_.insert(note.host).second) return;
  if (!host.stuck || host.stuck->code != note.why.code)
    host.actor.report(context_.host_context(), note.why);
  host.stuck = note.why;
}

// A host is no longer stuck when this plan has no note about it, and its trouble is over.
void Moves::end_stuck(Host& host) const {
  const bool has_trouble = pool_.overloaded(host) || host.actor.in_maintenance() ||
                           !host.actor.connected() || is_short_of_memory(pool_, host);
  if (!has_trouble && !told_.contains(host.name())) host.stuck.reset();
}

}  // namespace actors
