#include "actors/views/explanation.h"

#include <utility>

#include "actors/base/text.h"
#include "actors/policy/cluster_view.h"
#include "actors/policy/filters.h"
#include "actors/pool/blockers.h"
#include "actors/pool/departure.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/memory.h"
#include "actors/pool/reachability.h"
#include "actors/pool/vm_lookup.h"
#include "actors/views/status.h"
#include "actors/views/three_rules.h"

namespace actors {

using reactor::Instant;
using reactor::Result;

namespace {

/// A text for people, with the Reason that it comes from, if there is one.
struct Why {
  Why(std::convertible_to<std::string> auto plain) : text(std::move(plain)) {}
  Why(const Reason& from) : text(to_text(from)), reason(from) {}
  Why(const HostId& host, const Reason& from) : text(text_after(host, from)), reason(from) {}
  std::string text;
  std::optional<Reason> reason;
};

class Explainer {
 public:
  Explainer(Instant now, const Reconciler& reconciler)
      : now_(now), reconciler_(reconciler), pool_(reconciler.pool()), cluster_(now, pool_) {}

  api::Explanation of(const Host& host) {
    why_awake_now(host);
    if (const Rejection* why = host.actor.rejections().why_not_ready())
      say("now", to_text({.code = ReasonCode::host_not_ready, .detail = why->why}));
    for (const Reason& cost : reconciler_.policy().explain(cluster_, host))
      say(cost.clears_at ? "now" : "cost", cost);
    if (const auto next = host.actor.profile().next_cycle_at; next && !host.use.residents.empty())
      say("now", Reason{.code = ReasonCode::cycles_spent, .values = {(*next - now_).count()}});
    for (const MemoryBudget& budget : pool_.ledger_of(host).special_budgets())
      say("memory", Reason{.code = ReasonCode::memory_budget,
                           .values = {budget.booked.count, budget.size.count},
                           .detail = to_text(budget.id)});
    const std::map<VmId, Why> places = places_of_residents(host);
    for (const VmId& vm : host.use.residents) {
      if (waits_for_memory(pool_.vms.at(vm)))
        say(pool_.name_of_vm(vm),
            Reason{.code = ReasonCode::paused_for_memory, .about = host.name().text});
      say(pool_.name_of_vm(vm), places.at(vm));
    }
    for (const VmId& vm : host.watched())
      if (const Copy& part = pool_.inventory.at(vm).on(host.name()); part.alone_since)
        say(part.name, "only an incomplete copy; see nemuri status");
    api::Explanation out = whole(host.name().text, name_of(host.actor.state()), host.actor.since());
    out.rules = rules_of(pool_, host);
    return out;
  }

  api::Explanation of(const VmId& id, const Vm& vm) {
    const VmActor& actor = vm.actor;
    if (actor.state() == VmState::stranded) {
      say("now", to_text(for_vm(pool_.migration_of(id)->reason(), vm.name, id)));
      return whole(vm.name, name_of(actor.state()), actor.since());
    }
    if (const std::string why = why_out_of_reach(now_, pool_, vm); !why.empty()) {
      say("now", why);
      return whole(vm.name, shown_state(now_, pool_, vm),
                   pool_.hosts.at(actor.host()).actor.since());
    }
    if (waits_for_memory(vm))
      say("paused", Reason{.code = ReasonCode::paused_for_memory, .about = actor.host().text});
    if (vm.has_io_error)
      say("now", for_vm({ReasonCode::paused_by_io_error}, vm.name, id));
    else if (const auto ends = ends_of(pool_.inventory.at(id)))
      say("now", "somebody migrates it from " + ends->source.text + " to " + ends->target.text);
    else if (const auto why = why_stays({now_, pool_, id, Motive::drain}))
      say("now", *why);
    else
      say_that_it_asks(id, vm);
    if (pool_.settings.reclaim) say("memory", about_memory(id, vm));
    if (vm.last_error) say("earlier", *vm.last_error);
    if (vm.requirements) say_labels(vm.requirements->labels);
    for (const Host* host : pool_.in_order())
      say(host->name().text, host->name() == actor.host()     ? "runs here"
                             : host->name() == actor.target() ? "it moves here"
                                                              : room_on(*host, id));
    api::Explanation out = whole(vm.name, name_of(actor.state()), actor.since());
    out.rules = rules_of(now_, pool_, id);
    return out;
  }

  api::Explanation of(const InactiveVm& vm) {
    const auto waits = why_not_yet(pool_, vm);
    const std::string why = why_not_start(pool_, vm);
    if (waits) say("now", *waits);
    for (const Inhibitor& one : pool_.inhibitors.of(vm.id))
      if (one.wakes()) say("now", one.reason());
    if (!why.empty()) say(vm.host.text, "cannot start it now: " + why);
    if (!waits && why.empty())
      say(vm.host.text, "defines it; type `nemuri start " + vm_word(vm.name, vm.id) + "`");
    return {vm.name, vm.defined ? "shut_off" : "incomplete", {}, std::move(lines_)};
  }

 private:
  void say(std::string about, const Why& why) {
    lines_.push_back({why.reason ? wait_of(now_, *why.reason) : api::Wait{}, std::move(about)});
    lines_.back().why = why.text;
  }

  api::Explanation whole(const std::string& name, std::string_view state, Instant since) {
    return {name, std::string{state}, now_ - since, std::move(lines_)};
  }

  void say_labels(const std::vector<std::string>& labels) {
    for (const std::string& label : labels)
      say("label", in_quotes(label) + meaning_of(label));
  }

  const char* meaning_of(const std::string& label) const {
    if (ports::is_faulty_label(label)) return " is not understood";
    if (label_without_host({label}, pool_.settings.hosts)) return " names no host";
    if (pool_.rules.over_limit({label})) return " is over a limit";
    return ports::is_for_nemuri(label) ? " is a rule" : " counts only if conf.yaml names it";
  }

  void why_awake_now(const Host& host) {
    if (const auto why = why_may_be_on(host)) return say("now", *why);
    if (host.actor.state() == HostState::asleep) return say("now", "no VM needs it");
    if (host.actor.state() == HostState::switched_off)
      return say("now", Reason{.code = ReasonCode::went_off});
    if (host.actor.state() == HostState::unreachable)
      return say("now", host.actor.in_maintenance()
                            ? "is in maintenance, and does not answer"
                            : "does not answer; check the host, its libvirt and its agent");
    if (host.actor.state() == HostState::faulty &&
        host.actor.config().verify == SuspendCheck::watts)
      return say("now",
                 "did not sleep or wake, or its watt meter is wrong; see nemuri status --meters");
    const auto& power = pool_.settings.power;
    if (const std::string why = why_awake(pool_, reconciler_.pool_state(), host); !why.empty())
      return say("now", why + about_residents(host));
    if (const auto why = host.actor.left_awake(now_, power)) return say("now", *why);
    if (now_ < host.actor.rejections().awake_until(host.actor.since()))
      return say("now", "stays awake for a while, so that you can repair it");
    if (const Inhibitor* minimum = keeps_minimum(pool_); minimum && host.reserve)
      return say("now", "stays awake as a reserve; " + minimum->why);
    if (host.reserve && host.limits.keeps_headroom)
      return say("now", "stays awake as a reserve for new VMs, or for growing load");
    if (host.reserve)
      return say(
          "now",
          "stays awake as a reserve for growing load, power.reserve_hosts or power.failover_hosts");
    if (power.wake_test == WakeTestMode::required && !host.actor.record().proven(now_, power))
      return say("now", "may sleep after a test has shown that it wakes (power.wake_test.mode)");
    say("now", "is empty, and goes to sleep soon");
  }

  std::string about_residents(const Host& host) const {
    if (host.use.residents.empty() || host.actor.in_maintenance()) return {};
    std::string out;
    if (pool_.settings.power.failover_hosts > 0)
      out = "; they leave only if enough memory stays awake for power.failover_hosts";
    if (const Inhibitor* minimum = keeps_minimum(pool_)) out += "; " + minimum->why;
    return out;
  }

  // An idle VM's actor does not follow its load, so the figure comes from its host.
  void say_that_it_asks(const VmId& id, const Vm& vm) {
    Reason why = vm.actor.why_it_asks(pool_.settings);
    if (const auto average = pool_.average(id)) why.values.front() = average->count;
    say("now", why);
    if (follows_paper(pool_.settings) || !vm.actor.target().text.empty()) return;
    const std::string more = "see `nemuri explain " + shell_word(vm.actor.host().text) + "`";
    say("policy", "moves it when that lets a host sleep, or prevents an overload; " + more);
  }

  Why about_memory(const VmId& id, const Vm& vm) const {
    if (const std::string why = why_not_reclaimed(pool_, id); !why.empty())
      return "counts in full: " + why;
    const Host& host = pool_.hosts.at(vm.actor.host());
    if (host.swap_size() == Kib{})
      return "counts in full: " + host.name().text + " has no swap for guests; see nemuri doctor";
    if (host.load.guest(id).need == Kib{} && vm.reclaimable == Kib{})
      return "counts in full: its need is measured for " + age_text(pool_.settings.cold_after) +
             " first (memory.cold_after)";
    return Reason{ReasonCode::guest_memory,
                  {given_to(pool_, id).count, vm.max_memory.count, host.load.guest(id).need.count,
                   (vm.max_memory - vm.reclaimable).count}};
  }

  // Each VM takes the room that it finds, the largest first. So the lines show whether all fit.
  std::map<VmId, Why> places_of_residents(const Host& host) const {
    ClusterView cluster{now_, pool_};
    std::vector<VmId> vms = host.use.sorted;
    std::ranges::stable_sort(vms, std::ranges::greater{},
                             [&](const VmId& vm) { return pool_.memory_of(vm); });
    std::map<VmId, Why> out;
    for (const VmId& vm : vms)
      out.emplace(vm, take_place(cluster, vm));
    return out;
  }

  Why take_place(ClusterView& cluster, const VmId& vm) const {
    if (std::string why = why_out_of_reach(now_, pool_, pool_.vms.at(vm)); !why.empty()) return why;
    if (auto why = why_stays({now_, pool_, vm, Motive::drain})) return *std::move(why);
    if (HostView* to = cluster.place(cluster.vm(vm), Partners::follow)) {
      const bool is_in_use = cluster_.find(*to->host)->is_in_use();
      cluster.move(cluster.vm(vm), *to, Motive::drain, {});
      return (is_in_use ? "has a place on " : "has a place only on an empty host: ") +
             to->host->name().text;
    }
    if (cluster_.place(cluster_.vm(vm), Partners::follow))
      return "has no place left, when the other VMs of this host have taken theirs";
    return "has no place on another host; for details: nemuri explain " +
           vm_word(pool_.name_of_vm(vm), vm);
  }

  Why room_on(const Host& host, const VmId& vm) const {
    if (const auto why = why_not_in_detail({pool_, host, vm, Partners::follow}))
      return {host.name(), *why};
    if (const auto rule = rule_against(pool_, vm, host, Partners::stay))
      return "has room for it, but it does not move alone (" + *rule + ")";
    const bool awake = host.actor.state() == HostState::awake;
    const auto cost = reconciler_.policy().explain(cluster_, vm, host);
    return (awake ? "has room" : "has room, and is " + std::string{name_of(host.actor.state())}) +
           (cost ? "; " + to_text(*cost) : "");
  }

  Instant now_;
  const Reconciler& reconciler_;
  const Pool& pool_;
  mutable ClusterView cluster_;  ///< it reads the pool at its first use
  std::vector<api::ExplanationLine> lines_;
};

api::VmPast past_of(Instant now, const Pool& pool, const VmId& id, Duration since) {
  api::VmPast out{id};
  if (const auto vm = pool.vms.find(id); vm != pool.vms.end()) {
    out.host = vm->second.actor.host();
    out.threshold = return_threshold(pool.settings, vm->second.vcpus);
  }
  const LoadHistory* history = pool.history.find(id);
  if (!history) return out;
  const Duration local_now = now.time_since_epoch() + pool.history.local_time;
  for (const LoadPeriod& one :
       history->periods_since((local_now - std::min(since, local_now)) / kSlot))
    out.loads.push_back(
        {local_now - kSlot * one.first_slot, kSlot * one.slots, one.load, one.wait});
  return out;
}

}  // namespace

Result<api::Explanation> explanation_of(Instant now, const Reconciler& reconciler,
                                        const std::string& name, Duration since) {
  const Pool& pool = reconciler.pool();
  const bool wants_past = since > Duration{};
  if (const auto host = pool.hosts.find(HostId{name}); host != pool.hosts.end()) {
    if (!wants_past) return Explainer{now, reconciler}.of(host->second);
    return reactor::Error{
        reactor::Errc::refused,
        "--since is for VMs; for a host, type nemuri tail --host " + name + " --since TIME"};
  }
  const auto with_past = [&](api::Explanation out, const VmId& id) {
    if (wants_past) out.past = past_of(now, pool, id, since);
    return out;
  };
  const auto vm = find_vm(running_vms(pool), name);
  if (vm.ok())
    return with_past(Explainer{now, reconciler}.of(vm.value(), pool.vms.at(vm.value())),
                     vm.value());
  const auto off = find_inactive(pool, name);
  if (!off.ok()) return vm.error();
  return with_past(Explainer{now, reconciler}.of(off.value()), off.value().id);
}

}  // namespace actors
