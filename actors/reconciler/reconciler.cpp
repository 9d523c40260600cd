#include "actors/reconciler/reconciler.h"

#include <algorithm>
#include <utility>

#include "actors/policy/failover.h"
#include "reactor/invariant.h"

namespace actors {

using enum ReasonCode;
using reactor::Instant;

namespace {

template <class Part, class Event>
concept Takes = requires(Part part, Event event) { part.take(event); };

void give(auto& part, const auto& input) {
  if constexpr (Takes<decltype(part), decltype(input)>) part.take(input);
}

}  // namespace

// These two are not in the header, because they are slow to compile.
Reconciler::Reconciler() = default;
Reconciler::~Reconciler() = default;

Reconciler::Reconciler(Settings settings, PolicyFactory policies)
    : moves_{context_, {vms_, migrations_, queue_, spares_}, std::move(policies)} {
  context_.pool.use(std::move(settings));
  const bool known = moves_.use_policy();
  INVARIANT(known);
  hosts_.configure({});
  cloud_.configure();
}

// Gives the input to each part that has a take() for it. The order matters: the guard must lead
// before hosts load their records, and a connection must be accepted before its domains count.
void Reconciler::route(const auto& input) {
  const auto offer = [&](auto&... parts) {
    static_assert((Takes<decltype(parts), decltype(input)> || ...), "no part takes this input");
    (give(parts, input), ...);
  };
  if constexpr (std::same_as<decltype(input), const input::Leading&>) inhibitions_.load(input);
  offer(guard_, cloud_, hosts_, inhibitions_, migrations_, commands_, discovery_, inspector_,
        checks_, recorder_, moves_, restorer_, repairs_, failures_, reboots_, settler_);
}

void Reconciler::route(const input::NewSettings& input) {
  context_.pool.use(input.settings);
  moves_.use_policy();
  context_.report_pool({.code = settings_read, .detail = input.difference});
  hosts_.configure(input.records);
  discovery_.forget_removed_in_dry_run();
  inhibitions_.configure();
  settler_.forget_refusals(Instant::max());
  cloud_.configure();
}

void Reconciler::route(const input::SettingsChecked& input) {
  context_.report_pool(
      {.code = input.faults.empty() ? settings_repaired : settings_faulty, .detail = input.faults});
}

void Reconciler::route(const input::HostJoined& input) {
  context_.report_pool({.code = input.replaces_key ? key_replaced : host_joined,
                        .about = input.host.text,
                        .detail = input.machine});
}

// The tail reports only the first failure of alert.command, and when the command works again.
void Reconciler::route(const input::AlertDone& input) {
  const bool failing = input.failure.has_value();
  if (std::exchange(alert_failing_, failing) == failing) return;
  context_.report_pool(
      failing ? Reason{.code = alert_failed, .detail = input.failure->detail} : Reason{alert_works},
      name_of(pool_state()));
}

Turn Reconciler::turn(Instant now, const std::vector<Input>& inputs) {
  context_.queue.begin(context_.now = now);
  ticked_ = false;
  const std::int64_t before = context_.room_changes;
  for (const Input& input : inputs)
    std::visit([this](const auto& known) { route(known); }, input);
  reconcile(context_.room_changes != before);
  for (Alert& alert : alerts_.on(now, context_.pool.settings.alerts, context_.out.changes))
    context_.ask(effect::SendAlert{std::move(alert)});
  return std::exchange(context_.out, {});
}

// Hosts come last, so that no host goes to sleep that a VM has just chosen.
// `changed`: the inputs were more than samples.
void Reconciler::reconcile(bool changed) {
  for (const HostId& host : hosts_.drop_removed())
    alerts_.dropped(host);
  if (ticked_) {
    inhibitions_.tick();
    alerts_.watch_waits(context_.now, context_.pool);
    alerts_.watch_reboot(context_.now, context_.pool.reboot);
    watch_spare();
    cloud_.tick();
    migrations_.tick();
    discovery_.resume_arrivals();
    restorer_.tick();
    inspector_.tick();
    vms_.tick();
    recorder_.tick();
    queue_.expire();
    reboots_.tick();
  }
  if (ticked_ || changed) discovery_.review_operations();
  repairs_.go_on();
  settler_.go_on(ticked_);
  reservations_.update();
  moves_.set_terms();
  vms_.measure_hosts();
  guard_.wait_for_hosts();
  if (guard_.may_act()) {
    rule_warnings_.check();
    moves_.plan();
    queue_.start_ready(ticked_);
  }
  spares_.choose();
  hosts_.note_changed_copies();
  for (Host* host : context_.queue.take_hosts())
    reconcile(*host);
  if (ticked_) checks_.end_tick();
  guard_.count_unreachable();
  inhibitions_.save();
  reboots_.save();
}

// This reads all VMs, so it does not run in each tick.
void Reconciler::watch_spare() {
  constexpr Duration kEvery{10'000};
  if (context_.now < watch_spare_at_ || !guard_.synced()) return;
  watch_spare_at_ = context_.now + kEvery;
  alerts_.watch_spare(context_.now, context_.pool.settings,
                      lacks_spare(context_.now, context_.pool));
}

void Reconciler::reconcile(Host& host) {
  if (leads() && guard_.synced()) checks_.check_after_boot(host);
  if (leads()) checks_.recheck(host);
  hosts_.reconcile(host);
  failures_.reconcile(host);
  alerts_.watch(context_.now, context_.pool, host, leads());
  cloud_.reconcile(host);
  if (leads() && guard_.synced()) commands_.autostart(host);
  commands_.go_on(host);
  if (guard_.may_act()) repairs_.empty(host);
  if (leads()) reservations_.send(host);
  inspector_.refresh(host);
  discovery_.poll(host, ticked_);
  if (const auto due = host.admission.due()) context_.queue.set_deadline(host, *due);
}

}  // namespace actors
