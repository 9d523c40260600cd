#include "actors/views/explanation.h"

#include <nlohmann/json.hpp>
#include <utility>

#include "actors/base/json.h"
#include "actors/base/text.h"
#include "actors/policy/cluster_view.h"
#include "actors/policy/filters.h"
#include "actors/pool/blockers.h"
#include "actors/views/status.h"

namespace actors {

using reactor::Errc;
using reactor::Error;
using reactor::Instant;
using reactor::Result;

namespace {

/// A text for people, with the Reason that it comes from, if there is one.
struct Why {
  Why(std::convertible_to<std::string> auto plain) : text(std::move(plain)) {}
  Why(const Reason& from) : text(to_text(from)), reason(from) {}
  std::string text;
  std::optional<Reason> reason;
};

class Explanation {
 public:
  Explanation(Instant now, const Reconciler& reconciler)
      : now_(now), reconciler_(reconciler), pool_(reconciler.pool()), cluster_(now, pool_) {}

  Json of(const Host& host) {
    why_awake_now(host);
    if (const Rejection* why = host.actor.rejections().why_not_ready())
      say("now", to_text({.code = ReasonCode::host_not_ready, .detail = why->why}));
    for (const Reason& cost : reconciler_.policy().explain(cluster_, host))
      say(cost.clears_at ? "now" : "cost", cost);
    if (const auto next = host.actor.profile().next_cycle_at; next && !host.use.residents.empty())
      say("now", Reason{.code = ReasonCode::cycles_spent, .values = {(*next - now_).count()}});
    for (const VmId& vm : host.use.residents)
      say(pool_.name_of_vm(vm), why_stays(vm));
    for (const VmId& vm : host.watched())
      if (const Copy& part = pool_.inventory.at(vm).on(host.name()); part.alone_since)
        say(part.name, "only an incomplete copy; see nemuri status");
    return whole(host.name().text, name_of(host.actor.state()), host.actor.since());
  }

  Json of(const VmId& id, const Vm& vm) {
    const VmActor& actor = vm.actor;
    if (actor.state() == VmState::stranded) {
      say("now", to_text(for_vm(pool_.migration_of(id)->reason(), vm.name, id)));
      return whole(vm.name, name_of(actor.state()), actor.since());
    }
    if (const auto ends = ends_of(pool_.inventory.at(id)))
      say("now", "somebody migrates it from " + ends->source.text + " to " + ends->target.text);
    else if (const auto why = why_fixed(id))
      say("now", *why);
    if (vm.attachments.console_open) say("now", Reason{.code = ReasonCode::console_open});
    if (vm.last_error) say("earlier", *vm.last_error);
    if (vm.requirements) say_labels(id, vm.requirements->labels);
    for (const Host* host : pool_.in_order())
      say(host->name().text, host->name() == actor.host()     ? "runs here"
                             : host->name() == actor.target() ? "it moves here"
                                                              : room_on(*host, id));
    return whole(vm.name, name_of(actor.state()), actor.since());
  }

  Json of(const InactiveVm& vm) {
    const auto waits = why_not_yet(pool_, vm);
    const std::string why = why_not_start(pool_, vm);
    if (waits) say("now", *waits);
    if (!why.empty()) say(vm.host.text, "cannot start it now: " + why);
    if (!waits && why.empty())
      say(vm.host.text, "defines it; type `nemuri start " + vm_word(vm.name, vm.id) + "`");
    Json out = whole(vm.name, vm.defined ? "shut_off" : "incomplete", now_);
    out.erase("for_ms");
    return out;
  }

  Result<Destination> destination(const VmId& id, const HostId& wanted) const {
    const auto no = [](std::string why) { return Error{Errc::refused, std::move(why)}; };
    if (reconciler_.pool_state() == PoolState::paused)
      return no("the pool is paused: " + to_text(*reconciler_.why_held()));
    if (pool_.settings.dry_run) return no("this is a dry run; nemuri pool dry-run off ends it");
    if (reconciler_.pool_state() != PoolState::leading)
      return no("nemuri moves no VM now; nemuri status says why");
    const VmActor& actor = pool_.vms.at(id).actor;
    if (actor.state() != VmState::running) {
      const auto why = why_fixed(id);
      return no(why ? as_name(pool_.name_of_vm(id)) + " cannot move now: " + why->text
                    : "it is not `running`; try again later");
    }
    if (const auto stays = actor.fixed(now_); stays && stays->code == ReasonCode::stop_asked)
      return no("it " + to_text(*stays) + "; see nemuri explain " +
                vm_word(pool_.name_of_vm(id), id));
    if (const auto why = why_none_leaves(pool_, actor.host()))
      return no(to_text(*why) + "; check the host and its agent");
    if (wanted.text.empty()) {
      const HostView* best = cluster_.place(cluster_.vm(id), Partners::stay);
      return best ? Result{Destination{id, best->host->name()}}
                  : no("no other host can take it now; see nemuri explain " +
                       vm_word(pool_.name_of_vm(id), id));
    }
    const auto host = pool_.hosts.find(wanted);
    if (host == pool_.hosts.end()) return no("no host '" + wanted.text + "' in the pool");
    if (wanted == actor.host()) return no("it is already on " + wanted.text);
    // The operator may just have repaired the host, so an earlier check does not count.
    const auto reason = why_not({pool_, host->second, id});
    if (reason && reason->code == ReasonCode::target_rejected) return Destination{id, wanted};
    if (const auto why = obstacle(host->second, id, Partners::stay))
      return no(wanted.text + ": " + why->text);
    return Destination{id, wanted};
  }

 private:
  void say(std::string about, const Why& why) {
    lines_.push_back(why.reason ? wait_of(now_, *why.reason) : Json::object());
    lines_.back().update({{"why", why.text}, {"about", std::move(about)}});
  }

  Json whole(const std::string& name, std::string_view state, Instant since) {
    return {{"type", "explanation"},
            {"name", name},
            {"state", state},
            {"for_ms", (now_ - since).count()},
            {"lines", std::move(lines_)}};
  }

  void say_labels(const VmId& vm, const std::vector<std::string>& labels) {
    for (const std::string& label : labels) {
      const auto has_it = [&](const RuleGroups::Group& group) {
        return group.from_label && group.rule.vms == std::vector{label} && group.has(vm);
      };
      const bool is_rule = label == kLeaveAlone || label == kNoPostcopy ||
                           std::ranges::any_of(pool_.rules.all(), has_it);
      say("label",
          in_quotes(label) + (is_rule ? " is a rule" : " counts only if conf.yaml names it"));
    }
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
    if (host.reserve && host.cloud)
      return say("now", "stays awake as a reserve for the cloud's new VMs, or for growing load");
    if (host.reserve)
      return say(
          "now",
          "stays awake as a reserve for growing load, power.reserve_hosts or power.failover_hosts");
    if (power.wake_test == WakeTestMode::required && !host.actor.record().proven(now_, power))
      return say("now", "may sleep after a test has shown that it wakes (power.wake_test.mode)");
    say("now", "is empty, and goes to sleep soon");
  }

  std::string about_residents(const Host& host) const {
    if (host.use.residents.empty()) return {};
    if (pool_.settings.power.failover_hosts == 0 || host.actor.in_maintenance())
      return "; these are here:";
    return "; they leave only if enough memory stays awake for power.failover_hosts:";
  }

  std::optional<Why> why_fixed(const VmId& id) const {
    const VmActor& vm = pool_.vms.at(id).actor;
    if (const auto why = why_none_leaves(pool_, vm.host())) return to_text(*why);
    if (!vm.target().text.empty() && vm.slot() != Slot::awaited)
      return "moves to " + vm.target().text;
    if (const auto why = vm.waits(now_)) return *why;
    if (const auto why = vm.fixed(now_)) return *why;
    return why_pinned(pool_, id);
  }

  Why why_stays(const VmId& vm) const {
    if (auto why = why_fixed(vm)) return *std::move(why);
    if (pool_.vms.at(vm).attachments.console_open) return Reason{.code = ReasonCode::console_open};
    if (const HostView* to = cluster_.place(cluster_.vm(vm), Partners::follow))
      return (to->is_in_use() ? "has a place on " : "has a place only on an empty host: ") +
             to->host->name().text;
    return "has no place on another host; for details: nemuri explain " +
           vm_word(pool_.name_of_vm(vm), vm);
  }

  std::optional<Why> obstacle(const Host& host, const VmId& vm, Partners partners) const {
    if (host.actor.in_maintenance()) return "is in maintenance";
    if (host.actor.quarantined_until())
      return Reason{.code = ReasonCode::host_quarantined,
                    .clears_at = host.actor.quarantined_until()};
    if (const auto why = host.cloud ? host.cloud->why_closed() : std::nullopt) return *why;
    if (!wait_for(host)) return "is " + std::string{name_of(host.actor.state())};
    std::optional<Why> why = why_not({pool_, host, vm, partners});
    const std::string about = host.name().text + " ";  // the line already begins with the name
    if (why && why->text.starts_with(about)) why->text.erase(0, about.size());
    return why;
  }

  Why room_on(const Host& host, const VmId& vm) const {
    if (auto why = obstacle(host, vm, Partners::follow)) return *std::move(why);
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
  Json lines_ = Json::array();
};

Error several(const std::string& name) {
  return {Errc::refused, "several VMs are called '" + name + "'; use the UUID"};
}

// A UUID never matches a name. Otherwise a VM named after another VM's UUID could take its place.
Result<VmId> find_vm(const Pool& pool, const std::string& name) {
  const auto uuid = VmId::parse(name);
  std::optional<VmId> found;
  for (const auto& [id, vm] : pool.vms) {
    if (uuid ? id != *uuid : vm.name != name) continue;
    if (found) return several(name);
    found = id;
  }
  if (found) return *found;
  return Error{Errc::refused, "no VM that runs is called '" + name + "'"};
}

}  // namespace

Result<InactiveVm> find_inactive(const Pool& pool, const std::string& name) {
  const auto uuid = VmId::parse(name);
  auto found = inactive_vms(pool);
  std::erase_if(found, [&](const auto& vm) { return uuid ? vm.id != *uuid : vm.name != name; });
  if (found.empty())
    return Error{Errc::refused, "no VM '" + name + "' is shut off; see nemuri status"};
  if (std::ranges::any_of(found, [&](const auto& other) { return other.id != found.front().id; }))
    return several(name);
  return found.front();
}

Result<VmId> vm_to_stop(const Pool& pool, const std::string& name) {
  const auto uuid = VmId::parse(name);
  for (const auto& [id, vm] : pool.vms)
    if (uuid && id != *uuid && vm.name == name)
      return Error{Errc::refused, "this UUID is also the name of a VM on " + vm.actor.host().text +
                                      "; to stop that VM, give its own UUID " + id.text()};
  std::map<VmId, StartStep> starts;
  const auto add = [&](const VmId& vm, const std::string& its_name, StartStep step) {
    if (!pool.vms.contains(vm) && (uuid ? vm == *uuid : its_name == name)) starts.emplace(vm, step);
  };
  for (const auto& [id, host] : pool.hosts) {
    for (const auto& [vm, start] : host.to_start)
      add(vm, start.name, start.step);
    for (const auto& [vm, attempts] : host.autostart.pending)
      add(vm, pool.name_of_vm(vm), StartStep::wanted);
  }
  if (starts.empty()) {
    auto runs = find_vm(pool, name);
    const std::string why = runs.ok() ? why_not_stop(pool, runs.value()) : "";
    return why.empty() ? runs : Error{Errc::refused, why};
  }
  const auto is_namesake = [&](const auto& vm) { return !uuid && vm.second.name == name; };
  if (starts.size() > 1 || std::ranges::any_of(pool.vms, is_namesake)) return several(name);
  if (starts.begin()->second < StartStep::ordered) return starts.begin()->first;
  return Error{Errc::refused, "libvirt is starting the VM; try again when it runs"};
}

Result<Json> explanation_of(Instant now, const Reconciler& reconciler, const std::string& name) {
  const Pool& pool = reconciler.pool();
  if (const auto host = pool.hosts.find(HostId{name}); host != pool.hosts.end())
    return Explanation{now, reconciler}.of(host->second);
  const auto vm = find_vm(pool, name);
  if (vm.ok()) return Explanation{now, reconciler}.of(vm.value(), pool.vms.at(vm.value()));
  const auto off = find_inactive(pool, name);
  return off.ok() ? Result{Explanation{now, reconciler}.of(off.value())} : vm.error();
}

Result<Destination> destination_of(Instant now, const Reconciler& reconciler, const std::string& vm,
                                   const HostId& host) {
  const auto found = find_vm(reconciler.pool(), vm);
  if (!found.ok()) return found.error();
  return Explanation{now, reconciler}.destination(found.value(), host);
}

Result<HostId> host_for(const Pool& pool, const ports::VmRequirements& vm, const HostId& host) {
  const auto no = [](std::string why) { return Error{Errc::refused, std::move(why)}; };
  if (const std::string why = why_not_create(pool, vm.vm, clean(vm.name)); !why.empty())
    return no(why);
  if (host.text.empty()) {
    ClusterView cluster{{}, pool};
    if (const HostView* best = cluster.place(vm)) return best->host->name();
    return no(
        "no host that the rules allow has room for this VM; with --on HOST, nemuri tries to make "
        "room there");
  }
  const auto named = pool.hosts.find(host);
  if (named == pool.hosts.end() || !wait_for(named->second))
    return no(host.text + " is not in the pool, or cannot be used now");
  if (named->second.actor.info() &&
      pool.min_memory(vm.memory) > named->second.terms.admission.max.memory)
    return no(host.text + " has too little memory for this VM, even without other VMs");
  if (const auto rule = rule_against(pool, vm, named->second))
    return no("a rule forbids " + host.text + " (" + *rule + ")");
  return host;
}

}  // namespace actors
