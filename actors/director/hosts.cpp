#include "actors/director/hosts.h"

#include <algorithm>
#include <utility>

#include "reactor/invariant.h"

namespace actors {

using enum ReasonCode;

namespace {

/// True for a sample of this boot, taken after the last hello and not delivered late.
bool fresh(reactor::Instant now, const Host& host, const PowerSettings& settings) {
  const auto sampled = host.load.sampled_at();
  if (!sampled || !host.hello || host.hello->state == ports::AgentState::down) return false;
  if (host.hello->boot != host.load.boot()) return false;
  if (host.load.revision() < host.hello->hello.count()) return false;
  return now - *sampled < settings.silent_after;
}

/// Describes what a person did to cause this news. Empty: it is no sign of a person.
std::string work_of_people(ports::News news) {
  switch (news) {
    case ports::News::started: return "a VM was started there";
    case ports::News::shut_down:
    case ports::News::destroyed:
    case ports::News::saved:
    case ports::News::stopped: return "a VM was stopped there";
    case ports::News::changed: return "the definition of a VM changed there";
    default: return {};
  }
}

// In maintenance, the host counts as one that cannot be woken: its operator may have switched it
// off.
HostPlan without_ways(const Host& host) {
  HostPlan plan = host.plan;
  plan.wake_ways.clear();
  return plan;
}

}  // namespace

void Hosts::tell(Host& host, const HostEvent& event) {
  const bool heard = host.actor.heard_once();
  const reactor::Instant since = host.actor.since();
  const auto on = [&](const HostPlan& plan) {
    return host.actor.on(stage_.now, plan, pool_.settings.power, event);
  };
  const HostOutcome outcome = host.record.in_maintenance() ? on(without_ways(host)) : on(host.plan);
  if (outcome.change) put_on_record(host, *outcome.change);
  if (outcome.change || heard != host.actor.heard_once()) guard_.hosts_changed();
  if (outcome.change || !outcome.effects.empty()) stage_.touch_use(host);
  for (const HostEffect& effect : outcome.effects)
    act(host, effect);
  readiness_.note_use(host);
  readiness_.note_duties(host);
  if (!outcome.change) return;
  if (outcome.change->reason.code == used_by_hand) host.said_idle = used_by_hand;
  readiness_.changed(host, *outcome.change, since);
  if (outcome.change->reason.code == suspend_in_use) links_.list_again(host);
}

// If nemuri has refused the connection, the tail gives that reason instead of blaming libvirt.
void Hosts::put_on_record(const Host& host, const HostChanged& change) {
  const bool refused = change.reason.code == no_libvirt && host.refused;
  const std::string& id = host.plan.name.text;
  stage_.say({ActorKind::host,
              id,
              id,
              std::string{name_of(change.from)},
              std::string{name_of(change.to)},
              refused ? *host.refused : change.reason,
              {},
              {}});
}

void Hosts::act(Host& host, const HostEffect& effect) {
  const HostId& id = host.plan.name;
  if (const auto* wake = std::get_if<Wake>(&effect)) {
    stage_.ask(effect::WakeHost{id, wake->way, wake->attempt});
  } else if (const auto* order = std::get_if<TellAgent>(&effect)) {
    give(host, order->kind);
  } else {
    stage_.ask(effect::ReadPower{id});
  }
}

void Hosts::give(Host& host, ports::OrderKind kind) {
  const PowerSettings& power = pool_.settings.power;
  const Duration ttl = std::min(Duration{10'000}, power.suspend_deadline);
  ports::Order order{kind, host.boot(), stage_.epoch_for(host), ttl, host.suspend_order, {}};
  if (kind == ports::OrderKind::suspend) {
    INVARIANT(Pool::needed_by(host) == 0 && guard_.may_act());
    host.suspend_order.reset();
    order.of.reset();
    if (power.after_hand > Duration{}) order.after_hand = power.after_hand;
    if (power.dead_man > Duration{}) order.wake_after = power.dead_man;
  }
  stage_.ask(effect::GiveOrder{host.plan.name, std::move(order)});
}

void Hosts::feed(Host& host) {
  if (host.shunned_until && stage_.now >= *host.shunned_until) host.shunned_until.reset();
  if (host.shunned_until) stage_.agenda.look_again(host, *host.shunned_until);
  if (host.record.in_maintenance() && host.actor.state() == HostState::faulty)
    tell(host, Released{});  // a failed wake is not repeated during the repair
  tell(host, Linked{host.linked});
  if (fresh(stage_.now, host, pool_.settings.power)) tell(host, Sampled{host.load.sampled_at()});
  const bool down = host.hello && host.hello->state == ports::AgentState::down;
  if (down && host.use.residents.empty()) tell(host, SaidDown{});
  tell(host, readiness_.needs_of(host));
  say_why_awake(host);
}

// Reports why a host stays awake although nothing needs it. Each reason is reported once.
void Hosts::say_why_awake(Host& host) {
  const Settings& settings = pool_.settings;
  std::optional<Reason> why;
  if (host.known && guard_.may_act())
    why = host.actor.left_awake(stage_.now, host.plan, settings.power);
  if (!why && settings.dry_run && host.known && guard_.may_act() && !host.record.in_maintenance())
    why = host.actor.idle(stage_.now, host.plan, settings.power);
  if (why && why->code != used_by_hand) why->code = dry_run_sleep;
  const auto code = why ? std::optional{why->code} : std::nullopt;
  if (std::exchange(host.said_idle, code) == code || !why) return;
  stage_.say_of(host, *std::move(why));
}

// During a migration, nemuri or libvirt may have caused the news. But neither saves a VM or shuts
// it down.
void Hosts::take(const input::News& event) {
  std::string what = work_of_people(event.news.news);
  const bool surely =
      event.news.news == ports::News::saved || event.news.news == ports::News::shut_down;
  if (!what.empty() && (surely || !pool_.migration_of(event.news.vm)))
    used(event.news.host, {std::move(what)});
}

void Hosts::used(const HostId& id, UsedByHand how) {
  Host* host = pool_.find(id);
  if (!host) return;
  readiness_.cancel_drill(*host);
  tell(*host, std::move(how));
}

void Hosts::release(const HostId& id) {
  Host* host = pool_.find(id);
  if (!host) return;
  tell(*host, Released{});
  host->record.use(stage_.now);
  stage_.keep_record(id);
  stage_.touch_use(*host);
}

void Hosts::recall_use(const HostId& id) {
  const Host* host = pool_.find(id);
  if (host && host->record.used_until() > stage_.now)
    used(id, {.how = "before this controller started", .until = host->record.used_until()});
}

void Hosts::take(const input::AgentReply& event) {
  const ports::Reply& reply = event.reply;
  Host* host = pool_.find(reply.host);
  if (!host) return;
  const bool first_word = !host->suspend_order && reply.kind == ports::ReplyKind::accepted &&
                          host->actor.state() == HostState::suspending;
  if (first_word) host->suspend_order = reply.order;
  if (host->suspend_order != reply.order) return;
  if (reply.kind == ports::ReplyKind::going_down) {
    if (host->hello) host->hello->state = ports::AgentState::down;
    if (host->hello) host->hello->vms.clear();  // the agent has just checked that there are none
    links_.went_down(*host);
  }
  stage_.touch_use(*host);
  tell(*host, OrderAnswered{reply.kind, reply.refusal, reply.detail});
}

void Hosts::take(const input::OrderDone& event) {
  Host* host = pool_.find(event.host);
  if (!host || event.order != ports::OrderKind::suspend) return;
  stage_.touch(*host);
  if (!event.id) return tell(*host, OrderLost{event.detail});
  host->suspend_order = event.id;
}

// The tail reports a failed request. Only the agent's hello shows success.
void Hosts::take(const input::WakeDone& event) {
  Host* host = pool_.find(event.host);
  if (!host || !event.failure) return;
  stage_.say_of(*host, {.code = wake_failed,
                        .about = way_name(host->plan, host->actor.last_wake().way()),
                        .detail = event.failure->detail});
  tell(*host, WakeFailed{event.attempt});
}

void Hosts::take(const input::PowerDone& event) {
  Host* host = pool_.find(event.host);
  if (host && (event.power || !pool_.settings.dry_run)) tell(*host, PowerSaid{event.power});
}

}  // namespace actors
