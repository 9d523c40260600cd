#include "actors/reconciler/moves.h"

#include <algorithm>
#include <utility>

#include "actors/base/text.h"
#include "actors/policy/evacuation.h"
#include "actors/policy/memory_moves.h"
#include "actors/policy/rules.h"
#include "actors/policy/tuning.h"
#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"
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
  if (target) vms_.tell_admission(event.to, pool_.measure(*target));
  vms_.tell_admission(
      event.to,
      Asked{event.vm, pool_.need_of(event.vm), Motive::asked, {.code = moved_by_command}});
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
    vms_.tell(event.vm, Refused{{move_cancelled}, true});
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
  if (pool_.settings.dry_run) return check_rules();
  const std::vector<Host*> touched = context_.queue.hosts();
  const std::vector<const Host*> hosts{touched.begin(), touched.end()};
  told_.clear();
  follow_deferred();
  clear_out(hosts);
  relieve_memory(touched);
  check_rules();
  const bool room_changed = std::exchange(planned_, context_.room_changes) != context_.room_changes;
  ClusterView cluster{context_.now, pool_, {hosts, room_changed}};
  Plan plan{.stays = useless_drains(cluster)};
  follow(plan.stays.empty() ? policy_->plan(cluster) : plan);
  for (Host* host : touched)
    if (host->said) forget_said(*host);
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

// Reports rules that match no VM. Waits one window after a start, until the labels are known.
void Moves::check_rules() {
  constexpr Duration kEvery{2'000};
  if (context_.now < std::max(check_rules_at_, context_.leads_since + pool_.settings.window))
    return;
  check_rules_at_ = context_.now + kEvery;
  std::vector<Reason> unused;
  for (std::string& names : unused_rules(pool_))
    unused.push_back({.code = rule_without_vm, .detail = std::move(names)});
  for (std::string& name : unused_excludes(pool_))
    unused.push_back({.code = exclude_without_vm, .detail = std::move(name)});
  for (const Reason& why : unused)
    if (std::ranges::count(unused_rules_, why) == 0) context_.report_pool(why);
  unused_rules_ = std::move(unused);
}

void Moves::follow(const Plan& plan) {
  for (const Stay& stay : plan.stays)
    vms_.tell(stay.vm, Refused{stay.why});
  for (const Note& drain : plan.drains)
    if (const Host* host = pool_.find(drain.host); host && !budget_.spent(context_.now, pool_))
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
  if (plan.wakes && reserve_.plan(*plan.wakes)) reserve_at_ = {};
}

// True if the target has no room for the VM yet, or an earlier move to it still waits. The relief
// of an overload waits only for VMs that leave the target; otherwise the policy searches again.
bool Moves::is_blocked(const Move& move) const {
  const Host& to = pool_.hosts.at(move.to);
  const auto any_deferred = [&](const auto& test) {
    return std::ranges::any_of(pool_.deferred, test);
  };
  const bool full = to.admission
                        .misfit(limits_for(move.motive, to.terms.admission),
                                pool_.need_of(move.vm) + to.admission.queued())
                        .has_value();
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
    const bool fits = !to->admission.misfit(limits_for(deferred.move.motive, to->terms.admission),
                                            pool_.need_of(deferred.move.vm));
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

// Admission and the VM's actor may still refuse the move.
void Moves::follow(const Move& move) {
  const auto vm = pool_.vms.find(move.vm);
  const Host* to = pool_.find(move.to);
  if (vm->second.actor.fixed(context_.now) || vm->second.actor.host() == move.to) return;
  const bool asked = vm->second.actor.state() == VmState::pending;
  auto why = why_none_leaves(pool_, vm->second.actor.host());
  if (const Inhibitor* one = keeps_in_place(pool_, move.vm, move.motive)) why = one->reason();
  if (!why) why = budget_.spent(context_.now, pool_);
  if (!why && !asked)
    why =
        to->admission.refusal(limits_for(move.motive, to->terms.admission), pool_.need_of(move.vm));
  if (why && asked) return vms_.tell(move.vm, Refused{*why});
  if (why) return follow(Note{vm->second.actor.host(), *why});
  if (to->terms.spare && Pool::needed_by(*to) == 0)
    reserve_.demanded(context_.now, pool_.settings.power);
  vms_.tell_admission(move.to, Asked{move.vm, pool_.need_of(move.vm), move.motive, move.why});
}

// The policy repeats its messages in each turn, but the tail shows each only once. Only the first
// message about a host in a plan counts.
void Moves::follow(const Note& note) {
  if (!pool_.find(note.host)) return refuse_unknown(note.host.text);
  Host& host = pool_.hosts.at(note.host);
  if (!told_.insert(note.host).second) return;
  if (!host.said || host.said->code != note.why.code)
    host.actor.report(context_.host_context(), note.why);
  host.said = note.why;
}

// Forgets the last message about a host that has no problem now, so the next one is reported.
void Moves::forget_said(Host& host) const {
  const bool wrong = pool_.overloaded(host) || host.actor.in_maintenance() ||
                     !host.actor.connected() || is_short_of_memory(pool_, host);
  if (!wrong && !told_.contains(host.name())) host.said.reset();
}

void Moves::choose_reserve() {
  constexpr Duration kEvery{1'000};
  const PowerSettings& power = pool_.settings.power;
  const bool changed = std::exchange(reserved_, context_.room_changes) != context_.room_changes;
  const bool wanted = power.reserve != 0 || power.failover_hosts != 0 || reserve_.is_planned() ||
                      pool_.settings.reclaim || pool_.settings.manager;
  if (reserve_at_ != reactor::Instant{} && (!wanted || (!changed && context_.now < reserve_at_)))
    return;
  reserve_at_ = context_.now + kEvery;
  const std::set<const Host*> chosen = reserve_.choose(context_.now, pool_);
  for (auto& [id, host] : pool_.hosts)
    if (const bool now = chosen.contains(&host); std::exchange(host.reserve, now) != now)
      context_.touch(host);
}

// The oldest ticket comes first. A stronger motive gives only a head start, so that no VM starves.
// A long line moves only when a migration has ended, or has become overdue.
void Moves::start_ready(bool tick) {
  if (pool_.waiting().empty()) return;
  constexpr Duration kHeadStart{30'000}, kLineEvery{5'000};
  const bool line_moves =
      tick && (pool_.slots(Slot::held) != slots_held_ || context_.now >= look_at_line_at_);
  std::set<std::pair<reactor::Instant, VmId>> line;
  const auto add = [&](const std::set<VmId>& vms) {
    for (const VmId& id : vms)
      if (const VmActor& vm = pool_.vms.at(id).actor;
          vm.state() == VmState::waiting && (line_moves || !vm.stands_in_line()))
        line.emplace(vm.since() + kHeadStart * static_cast<int>(vm.motive()), id);
  };
  if (tick) add(pool_.waiting());
  for (const Host* host : context_.queue.hosts())
    add(host->use.coming);
  for (const auto& [rank, id] : line) {
    const VmActor& vm = pool_.vms.at(id).actor;
    if (vm.state() != VmState::waiting) continue;
    const Host& target = pool_.hosts.at(vm.target());
    if (auto why = why_none_leaves(pool_, vm.host()))
      vms_.tell(id, Refused{*std::move(why)});
    else if (!can_make_room(pool_, target))
      vms_.tell(id, Refused{{.code = balloons_failed, .about = vm.target().text}});
    else if (target.actor.answers() && !target.waits_for_uncordon() &&
             target.capabilities.answered(context_.now) && pool_.connected(vm.host()) &&
             take_slot(id, vm, tick || pool_.slots(Slot::awaited) == 0))
      start_or_refuse(id);
  }
  if (!line_moves) return;
  slots_held_ = pool_.slots(Slot::held);
  look_at_line_at_ = context_.now + kLineEvery;
}

// No balloon changes during a migration. So a guest first gives up what it would lose on its target
// anyway, and gets its margin if its host has that.
bool Moves::waits_for_balloons(const VmId& id) const {
  if (!pool_.settings.reclaim) return false;
  const Vm& vm = pool_.vms.at(id);
  const Host& target = pool_.hosts.at(vm.actor.target());
  if (!has_made_room(pool_, target)) return true;
  const Kib surplus = given_to(pool_, id) - (vm.max_memory - vm.reclaimable);
  const Kib tolerance = vm.max_memory / 16;
  if (surplus < -tolerance) return saves_power(vm.actor.motive());
  return surplus > tolerance && saves_power(vm.actor.motive()) && needs_balloons(pool_, target);
}

bool Moves::take_slot(const VmId& id, const VmActor& vm, bool first_in_line) {
  std::optional<Reason> why_not = vm.refusal();
  if (!why_not && waits_for_balloons(id))
    why_not = Reason{.code = awaits_balloons, .about = vm.target().text};
  if (!why_not && (vm.slot() == Slot::held || !first_in_line)) return vm.slot() == Slot::held;
  if (!why_not) {
    const LinkTurn turn = link_turn(context_.now, pool_, id);
    pool_.vms.at(id).switches_at_once = turn == LinkTurn::switches;
    if (turn == LinkTurn::waits) {
      why_not = Reason{awaits_link};
      if (vm.motive() == Motive::overload) free_link_for(id);
    } else if (!has_free_slot(pool_, vm)) {
      why_not = Reason{no_slot};
    }
  }
  schedule(id, std::move(why_not));
  return vm.slot() == Slot::held;
}

// No `why_not`: the VM gets its slot.
void Moves::schedule(const VmId& id, std::optional<Reason> why_not) {
  const VmActor& vm = pool_.vms.at(id).actor;
  const bool waits = why_not.has_value(), waited = vm.slot() == Slot::awaited;
  vms_.tell(id, Scheduled{std::move(why_not)});
  if (waits != waited) vms_.tell_admission(vm.target(), Deferred{id, waits});
}

// A drain has no hurry, and a later review plans it again.
void Moves::free_link_for(const VmId& id) {
  for (const VmId& other : link_users(pool_, id))
    if (const Migration* migration = pool_.migration_of(other);
        migration && pool_.vms.at(other).actor.motive() == Motive::drain &&
        migration->time_left(context_.now) > tuning::kShortestOverload)
      migrations_.cancel(other, "an overload needs its link for " + as_name(pool_.name_of_vm(id)));
}

// Migrations that hang keep their slots. The VM's cool-down lets its target sleep again.
void Moves::expire_queue() {
  constexpr Duration kMaxWait{600'000};
  if (pool_.slots(Slot::awaited) == 0) return;
  for (const VmId& id : std::vector(pool_.waiting().begin(), pool_.waiting().end())) {
    const VmActor& vm = pool_.vms.at(id).actor;
    if (vm.slot() == Slot::awaited && context_.now - vm.queued_at() >= kMaxWait)
      vms_.tell(id, MoveFailed{{slot_timed_out, {kMaxWait.count()}}});
  }
}

// Checks again that the VM may move: much may have changed since the target admitted it.
void Moves::start_or_refuse(const VmId& id) {
  const VmActor& vm = pool_.vms.at(id).actor;
  if (auto why = why_not({pool_, pool_.hosts.at(vm.target()), id, Partners::follow, Asker::holder}))
    return vms_.tell(id, Refused{*std::move(why)});
  if (const Inhibitor* one = keeps_in_place(pool_, id, vm.motive()))
    return vms_.tell(id, Refused{one->reason()});
  const auto mode = checks_.check(id);
  // The slot was for a postcopy, which may share its link. The check has shown that it must copy.
  if (const Vm& known = pool_.vms.at(id); mode && known.switches_at_once && known.qemu_differs)
    return schedule(id, Reason{awaits_link});
  if (mode) start(id, *mode);
}

void Moves::start(const VmId& id, ports::MigrationMode mode) {
  const VmActor& vm = pool_.vms.at(id).actor;
  const HostId target = vm.target();
  vms_.tell_admission(target, Starting{id});
  if (vm.state() != VmState::waiting) return;  // the ticket is gone
  budget_.begun(context_.now, pool_.settings.flapping);
  Vm& known = pool_.vms.at(id);
  known.shared_link = false;
  for (const VmId& other : link_users(pool_, id))
    known.shared_link = pool_.vms.at(other).shared_link = true;
  if (known.switches_at_once && mode == ports::MigrationMode::automatic) {
    context_.report(id, vm.host(), {postcopy_chosen});
    mode = ports::MigrationMode::postcopy;
  }
  migrations_.begin(id, target, mode);
}

}  // namespace actors
