#include "actors/reconciler/host_failures.h"

#include "actors/pool/blockers.h"

namespace actors {

bool HostFailures::watches(const Host& host) const {
  return pool_.settings.power.on_failure != OnFailure::alert && !pool_.settings.dry_run &&
         why_no_failover(pool_, host).empty();
}

void HostFailures::reconcile(Host& host) {
  if (pool_.settings.power.on_failure == OnFailure::alert &&
      host.monitor.due() == reactor::Instant::max())
    return;
  carry_out(host, host.monitor.on(context_.now, watches(host) ? facts(host) : MonitorFacts{}));
  context_.queue.set_deadline(host, host.monitor.due());
}

// A new controller knows the VMs of a silent host only from its agent's last report. After a power
// cut of the whole pool, such a host may still boot.
MonitorFacts HostFailures::facts(const Host& host) const {
  const HostActor& actor = host.actor;
  const PowerSettings& power = pool_.settings.power;
  MonitorFacts out{.answers = actor.answers(), .trusts_bmc = actor.record().trusts_bmc()};
  if (actor.connected() || actor.record().is_dead() || guard_.why_not_leading()) return out;
  const bool is_new = actor.connection().verified_uri.empty();
  const bool has_vms = !host.use.residents.empty() || host.use.moves > 0 ||
                       (is_new && actor.info() && !actor.info()->vms.empty());
  out.is_silent = has_vms && context_.now - std::max(actor.heard_at(), context_.reads_since) >=
                                 power.unreachable_after;
  out.was_stopped = actor.record().last_power() == LastPower::switched_off;
  out.may_repair = guard_.synced() && !pool_.repair;
  out.may_fence = out.is_silent && power.on_failure == OnFailure::fence && guard_.may_act() &&
                  actor.state() == HostState::unreachable && !actor.in_maintenance() &&
                  do_most_others_answer(host);
  if (!actor.power().heard_once()) out.may_boot = actor.profile().up_takes;
  return out;
}

// Otherwise the network or this controller is the likelier cause. A host that does not wake may be
// cut off, too.
bool HostFailures::do_most_others_answer(const Host& host) const {
  std::int64_t lead = 0;
  for (const auto& [id, other] : pool_.hosts) {
    const HostActor& actor = other.actor;
    const bool is_off = actor.state() == HostState::switched_off || actor.in_maintenance() ||
                        (actor.state() == HostState::asleep && !why_may_be_on(other));
    if (&other != &host) lead += actor.answers() ? 1 : is_off ? 0 : -1;
  }
  return lead > 0;
}

void HostFailures::carry_out(Host& host, HostMonitor::Ask ask) {
  const HostId& name = host.name();
  switch (ask) {
    case HostMonitor::Ask::nothing: return;
    case HostMonitor::Ask::read_power: return context_.ask(effect::ReadPower{name});
    case HostMonitor::Ask::ping: return context_.ask(effect::Ping{name, pool_.libvirt_uri(host)});
    case HostMonitor::Ask::plan_repair: return context_.ask(effect::PlanRepair{name});
    case HostMonitor::Ask::power_off:
      host.actor.report(
          context_.host_context(),
          {ReasonCode::host_fenced, {host.monitor.silent_for(context_.now)->count()}});
      host.actor.expect_power_off();
      context_.touch(host);
      return context_.ask(effect::PowerOff{name});
  }
}

void HostFailures::take(const input::PowerDone& event) {
  if (Host* host = pool_.find(event.host)) host->monitor.power_read(event.power);
}

void HostFailures::take(const input::Pinged& event) {
  Host* host = pool_.find(event.host);
  if (!host || !watches(*host)) return;
  if (event.answers != false)
    say(*host, {.code = ReasonCode::not_fenced,
                .detail = event.answers ? "its address still answers" : event.why});
  carry_out(*host, host->monitor.pinged(context_.now, facts(*host), event.answers != false));
}

void HostFailures::take(const input::PowerOffFailed& event) {
  if (Host* host = pool_.find(event.host))
    say(*host, {.code = ReasonCode::not_fenced, .detail = event.why});
}

// If no VM would start, the host is better left as it is.
void HostFailures::take(const input::RepairPlanned& event) {
  Host* host = pool_.find(event.host);
  if (!host || !watches(*host) || !facts(*host).is_silent || pool_.repair) return;
  const RepairPlan& plan = event.plan;
  if (!plan.declares_dead || std::ranges::none_of(plan.vms, &VmRepair::boots)) {
    const bool has_vm = plan.declares_dead && !plan.vms.empty();
    return say(*host, {ReasonCode::no_failover,
                       {},
                       event.host.text,
                       has_vm ? plan.vms.front().why : plan.host.value_or("")});
  }
  host->actor.report(
      context_.host_context(),
      {ReasonCode::failover_begun, {std::ranges::count_if(plan.vms, &VmRepair::boots)}});
  repairs_.take(input::RepairAsked{plan});
}

void HostFailures::say(Host& host, const Reason& why) {
  if (host.monitor.is_news(why)) host.actor.report(context_.host_context(), why);
}

}  // namespace actors
