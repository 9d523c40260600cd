#include "actors/reconciler/host_failures.h"

#include "actors/policy/filters.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/quorum.h"

namespace actors {

namespace {

bool is_watched(const Pool& pool, const Host& host) {
  return pool.settings.power.on_failure != OnFailure::alert && why_no_failover(pool, host).empty();
}

}  // namespace

// A controller that has not seen the host go off takes it for asleep. If most other hosts are
// missing, too, the power of the whole pool has probably failed, and a wake is right.
bool awaits_failover(const TurnContext& context, const PoolGuard& guard, const Host& host) {
  constexpr std::chrono::minutes kFailoverBegins{3};
  const HostActor& actor = host.actor;
  const Pool& pool = context.pool;
  if (actor.state() != HostState::asleep || context.now - actor.since() >= kFailoverBegins)
    return false;
  if (!is_watched(pool, host) || pool.settings.dry_run || pauses(pool)) return false;
  if (!had_vms(host) || !actor.record().trusts_bmc()) return false;
  const Votes votes = votes_on(pool, host);
  return !guard.synced() || (!votes.vms_are_missing && votes.answering > votes.missing);
}

void HostFailures::reconcile(Host& host) {
  const bool watched = is_watched(pool_, host);
  if (!watched && host.monitor.due() == reactor::Instant::max()) return;
  const MonitorFacts known = watched ? facts(host) : MonitorFacts{};
  for (const HostMonitor::Ask ask : host.monitor.on(context_.now, known))
    carry_out(host, ask);
  context_.queue.set_deadline(host, host.monitor.due());
  explain_delay(host, known);
}

// Says why nothing has happened after the usual wait.
void HostFailures::explain_delay(Host& host, const MonitorFacts& facts) {
  const HostMonitor& monitor = host.monitor;
  if (!facts.is_silent || monitor.silent_for(context_.now) <= HostMonitor::kFenceAfter) return;
  if (!facts.trusts_bmc)
    return say(host, {ReasonCode::no_failover,
                      {},
                      host.name().text,
                      "its BMC has not proved that it belongs to this host"});
  if (!facts.fences || !facts.is_unreachable || host.actor.bmc().says_off()) return;
  if (const std::string_view why = monitor.why_not_fence(context_.now, facts); !why.empty())
    say(host, {.code = ReasonCode::not_fenced, .detail = std::string{why}});
}

// After a power cut of the whole pool, a host that this controller has never heard may still boot.
MonitorFacts HostFailures::facts(const Host& host) const {
  const HostActor& actor = host.actor;
  const PowerSettings& power = pool_.settings.power;
  MonitorFacts out{.answers = actor.answers(),
                   .fences = power.on_failure == OnFailure::fence,
                   .trusts_bmc = actor.record().trusts_bmc()};
  out.names_witness = out.fences && !witnesses_of(pool_, host).empty();
  out.is_unreachable = actor.state() == HostState::unreachable;
  out.was_heard = actor.power().heard_once();
  if (actor.connected() || pool_.settings.dry_run) return out;
  out.is_away = had_vms(host);
  out.leads = !guard_.why_not_leading();
  if (!out.leads) return out;
  const Duration unheard = context_.now - std::max(actor.heard_at(), context_.reads_since);
  out.is_silent = out.is_away && unheard >= power.unreachable_after;
  out.is_off = actor.is_proven_off(context_.now);
  out.was_stopped = actor.record().last_power() == LastPower::switched_off;
  out.is_dead = actor.record().is_dead();
  out.may_repair = guard_.synced() && pool_.may_begin_recovery() && !pauses(pool_);
  out.may_act = guard_.may_act();
  out.in_maintenance = actor.in_maintenance();
  if (out.is_away && out.fences) out.votes = votes_on(pool_, host);
  if (!actor.power().heard_once()) out.may_boot = actor.profile().up_takes;
  return out;
}

void HostFailures::carry_out(const Host& host, HostMonitor::Ask ask) {
  const HostId& name = host.name();
  switch (ask) {
    case HostMonitor::Ask::read_power: return context_.ask(effect::ReadPower{name});
    case HostMonitor::Ask::ping: return context_.ask(effect::Ping{name, pool_.libvirt_uri(host)});
    case HostMonitor::Ask::plan_repair: return context_.ask(effect::PlanRepair{name});
    case HostMonitor::Ask::wake_another: return wake_another(host);
    case HostMonitor::Ask::ping_witnesses:
      for (ports::Witness& witness : witnesses_of(pool_, host))
        context_.ask(effect::PingWitness{name, std::move(witness)});
      return;
  }
}

void HostFailures::wake_another(const Host& silent) {
  constexpr std::chrono::minutes kStaysAwake{1};
  const Host* other = quickest_host(pool_);
  if (!other) return;
  inhibitions_.take(input::InhibitAsked{{{{}, other->name(), "on_failure"},
                                         Inhibit::sleep,
                                         Holder::nemuri,
                                         "it must show that only " + silent.name().text + " fails",
                                         context_.now + kStaysAwake}});
}

void HostFailures::cut_power(Host& host) {
  host.actor.report(context_.host_context(),
                    {ReasonCode::host_fenced, {host.monitor.silent_for(context_.now)->count()}});
  host.actor.expect_power_off();
  context_.touch(host);
  context_.ask(effect::PowerOff{host.name()});
}

void HostFailures::take(const input::PowerDone& event) {
  if (Host* host = pool_.find(event.host)) host->monitor.power_read(event.power);
}

void HostFailures::take(const input::WitnessAnswered& event) {
  if (Host* host = pool_.find(event.host)) host->monitor.witness_answered(context_.now);
}

// If the address cannot be pinged, a steady "off" must do. A power cut needs the ping.
void HostFailures::take(const input::Pinged& event) {
  Host* host = pool_.find(event.host);
  if (!host || !is_watched(pool_, *host)) return;
  const bool is_off = host->actor.is_proven_off(context_.now);
  if (event.answers.value_or(!is_off)) {
    const std::string why = event.answers ? "its address still answers" : event.why;
    const ReasonCode code = is_off ? ReasonCode::no_failover : ReasonCode::not_fenced;
    return say(*host, {code, {}, event.host.text, why});
  }
  host->monitor.address_is_silent();
  context_.ask(effect::IdentifyBmc{event.host});
}

// The host's actor has this input first, and has ended the proof if the identity is another one.
void HostFailures::take(const input::BmcIdentified& event) {
  Host* host = pool_.find(event.host);
  if (!host || !host->monitor.bmc_identified()) return;
  if (!event.identity) return say(*host, {ReasonCode::no_failover, {}, event.host.text, event.why});
  if (!host->actor.record().trusts_bmc()) return;
  const bool is_off = host->actor.is_proven_off(context_.now);
  if (!is_off && !event.identity->cuts_power)
    return say(*host, {.code = ReasonCode::not_fenced,
                       .detail = "its power state is not read by `ipmi` or `redfish`"});
  context_.ask(effect::PlanRepair{.host = event.host, .as_if_off = !is_off});
}

void HostFailures::take(const input::PowerOffFailed& event) {
  if (Host* host = pool_.find(event.host))
    say(*host, {.code = ReasonCode::not_fenced, .detail = event.why});
}

// If no VM would start, the host is better left as it is.
void HostFailures::take(const input::RepairPlanned& event) {
  Host* host = pool_.find(event.host);
  if (!host || !is_watched(pool_, *host) || !pool_.may_begin_recovery()) return;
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
  if (event.as_if_off) {
    if (host->monitor.fence(context_.now, now)) cut_power(*host);
    return;
  }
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
