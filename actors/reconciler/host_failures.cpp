#include "actors/reconciler/host_failures.h"

#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"

namespace actors {

namespace {

bool is_watched(const Pool& pool, const Host& host) {
  return pool.settings.power.on_failure != OnFailure::alert && !pool.settings.dry_run &&
         why_no_failover(pool, host).empty();
}

// A new controller knows the VMs of a silent host only from its agent's last report.
bool had_vms(const Host& host) {
  const HostActor& actor = host.actor;
  const bool is_new = actor.connection().verified_uri.empty();
  return !actor.record().is_dead() && (!host.use.residents.empty() || host.use.moves > 0 ||
                                       (is_new && actor.info() && !actor.info()->vms.empty()));
}

// A host that sleeps unwatched may have woken, or rebooted, behind a cut.
bool is_known_off(const Host& host) {
  const HostActor& actor = host.actor;
  if (actor.state() == HostState::switched_off || actor.power().reads_off()) return true;
  if (actor.state() == HostState::asleep)
    return actor.profile().is_watched() && !why_may_be_on(host);
  return actor.in_maintenance() && actor.state() != HostState::waking;
}

// True if most other hosts that may be on answer, and all that have VMs. Otherwise a switch, the
// power of the whole pool or this controller is the likelier cause.
bool has_failed_alone(const Pool& pool, const Host& host) {
  std::int64_t lead = 0;
  for (const auto& [id, other] : pool.hosts) {
    const HostActor& actor = other.actor;
    if (&other == &host) continue;
    if (!actor.connected() && had_vms(other)) return false;
    lead += actor.answers() ? 1 : is_known_off(other) ? 0 : -1;
  }
  return lead > 0;
}

}  // namespace

// A controller that has not seen the host go off takes it for asleep.
bool awaits_failover(const TurnContext& context, const PoolGuard& guard, const Host& host) {
  constexpr std::chrono::minutes kFailoverBegins{2};
  const HostActor& actor = host.actor;
  const Pool& pool = context.pool;
  return actor.state() == HostState::asleep && is_watched(pool, host) && had_vms(host) &&
         actor.record().trusts_bmc() && context.now - actor.since() < kFailoverBegins &&
         !pauses(pool) && (!guard.synced() || has_failed_alone(pool, host));
}

// A BMC that was wrong is read again with each setting, because `nemuri recover` needs it, too.
void HostFailures::reconcile(Host& host) {
  const MonitorFacts unwatched{.answers = host.actor.record().doubts_bmc() && host.actor.answers()};
  if (pool_.settings.power.on_failure == OnFailure::alert && !unwatched.answers &&
      host.monitor.due() == reactor::Instant::max())
    return;
  carry_out(host, host.monitor.on(context_.now, is_watched(pool_, host) ? facts(host) : unwatched));
  context_.queue.set_deadline(host, host.monitor.due());
  if (pool_.settings.power.on_failure == OnFailure::fence &&
      host.actor.state() == HostState::unreachable &&
      host.monitor.silent_for(context_.now) > HostMonitor::kFenceAfter &&
      !has_failed_alone(pool_, host))
    say(host, {.code = ReasonCode::not_fenced, .detail = "too few other hosts answer"});
}

// After a power cut of the whole pool, a host that this controller has never heard may still boot.
MonitorFacts HostFailures::facts(const Host& host) const {
  const HostActor& actor = host.actor;
  const PowerSettings& power = pool_.settings.power;
  MonitorFacts out{.answers = actor.answers(), .trusts_bmc = actor.record().trusts_bmc()};
  if (actor.connected() || guard_.why_not_leading()) return out;
  out.is_silent =
      had_vms(host) &&
      context_.now - std::max(actor.heard_at(), context_.reads_since) >= power.unreachable_after;
  out.was_stopped = actor.record().last_power() == LastPower::switched_off;
  out.is_dead = actor.record().is_dead();
  out.may_repair = guard_.synced() && !pool_.repair && !pauses(pool_);
  out.may_fence = out.is_silent && power.on_failure == OnFailure::fence && guard_.may_act() &&
                  actor.state() == HostState::unreachable && !actor.in_maintenance() &&
                  has_failed_alone(pool_, host);
  if (!actor.power().heard_once()) out.may_boot = actor.profile().up_takes;
  return out;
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
  if (!host || !is_watched(pool_, *host)) return;
  if (event.answers == false) return context_.ask(effect::PlanRepair{event.host, true});
  say(*host, {.code = ReasonCode::not_fenced,
              .detail = event.answers ? "its address still answers" : event.why});
}

void HostFailures::take(const input::PowerOffFailed& event) {
  if (Host* host = pool_.find(event.host))
    say(*host, {.code = ReasonCode::not_fenced, .detail = event.why});
}

// If no VM would start, the host is better left as it is.
void HostFailures::take(const input::RepairPlanned& event) {
  Host* host = pool_.find(event.host);
  if (!host || !is_watched(pool_, *host) || pool_.repair) return;
  const MonitorFacts now = facts(*host);
  if (!now.is_silent && !now.is_dead) return;
  const RepairPlan& plan = event.plan;
  const bool is_dead = plan.declares_dead || now.is_dead;
  if (!is_dead || std::ranges::none_of(plan.vms, &VmRepair::boots)) {
    const bool has_vm = is_dead && !plan.vms.empty();
    return say(*host, {ReasonCode::no_failover,
                       {},
                       event.host.text,
                       has_vm ? plan.vms.front().why : plan.host.value_or("")});
  }
  if (event.as_if_off) return carry_out(*host, host->monitor.fence(context_.now, now));
  host->monitor.failover_begun();
  host->actor.report(
      context_.host_context(),
      {ReasonCode::failover_begun, {std::ranges::count_if(plan.vms, &VmRepair::boots)}});
  repairs_.take(input::RepairAsked{plan});
}

void HostFailures::say(Host& host, const Reason& why) {
  if (host.monitor.is_news(why)) host.actor.report(context_.host_context(), why);
}

}  // namespace actors
