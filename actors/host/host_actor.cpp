#include "actors/host/host_actor.h"

#include "actors/base/text.h"
#include "actors/messages/effect.h"

namespace actors {

using enum HostState;
using enum ReasonCode;
using reactor::Instant;

namespace {

// The state `awake` alone does not prove `on`: the samples may come from another machine.
LastPower power_after(const HostChanged& change, LastPower before) {
  switch (change.to) {
    case awake:
    case unreachable: return before;
    case suspending: return LastPower::asleep;
    case waking:
    case faulty: return LastPower::may_be_on;
    case switched_off: return LastPower::switched_off;
    case asleep: break;
  }
  return before == LastPower::may_be_on && change.from != waking ? before : LastPower::asleep;
}

}  // namespace

void HostActor::configure(const HostContext& context, HostConfig config) {
  config_ = std::move(config);
  update_profile(context);
  if (connection_.state != Connection::State::closed) connect(context);  // the URI may be new
}

// Saves the duties, so that the host does not fall asleep while it boots or a service is down.
void HostActor::update_profile(const HostContext& context) {
  const std::string binding = config_.sleeps_on_duty && !runs_controller() ? "" : duties();
  if (binding != record_.duties()) edit_record().serve(binding);
  if (info_ && info_->facts)
    if (const auto mode = sleep_mode(config_, *info_->facts); mode != record_.sleep_mode())
      edit_record().set_sleep_mode(mode);
  profile_ = power_profile(context.now, config_, record_, context.settings.power);
  if (state() == waking) profile_.wake_methods = config_.wake_methods;  // also in a maintenance
}

void HostActor::report_sleep_mode(const HostContext& context) const {
  if (!may_sleep() || (!profile_.powers_off() && !context.settings.dry_run)) return;
  report(context, {.code = sleeps_by,
                   .detail = how_it_sleeps(config_, context.settings.power, *info_->facts)});
}

// A boot that is overdue probably hangs, so each other host is better.
Duration HostActor::time_until_ready(Instant now) const {
  const auto left_of = [&](Duration takes) {
    return std::max(takes - (now - since()), Duration{});
  };
  if (state() == suspending) return left_of(profile_.down_takes) + profile_.up_takes;
  const bool overdue = profile_.is_slow() && now - since() > profile_.up_takes * 3 / 2;
  if (state() == waking) return overdue ? profile_.up_timeout : left_of(profile_.up_takes);
  return state() == awake ? Duration{} : profile_.up_takes;
}

std::string HostActor::duties() const {
  std::string out;
  if (info_ && info_->facts)
    for (const std::string& duty : info_->facts->duties)
      out += (out.empty() ? "" : ", ") + as_name(duty);
  return out.empty() ? record_.duties() : out;
}

bool HostActor::runs_controller() const {
  return info_ && info_->facts &&
         std::ranges::count(info_->facts->duties, ports::kControllerDuty) > 0;
}

void HostActor::load(const HostContext& context, const HostRecord& record) {
  record_ = record;
  update_profile(context);
}

HostRecord& HostActor::edit_record() {
  save_soon();
  return record_;
}

void HostActor::note_power(LastPower power) {
  if (power != record_.last_power()) edit_record().set_last_power(power);
}

// An agent with a wrong `host` can write this report from another machine.
bool HostActor::was_stopped() const {
  return info_ && info_->state == ports::AgentState::stopped && !record_.machine().empty() &&
         !is_other_machine(*info_, record_.machine());
}

// The power machine needs this to tell a host that was switched off from one that sleeps.
void HostActor::tell_last_power(const HostContext& context) {
  if (state() != unreachable) return;
  if (was_stopped()) note_power(LastPower::switched_off);
  tell(context, Recorded{record_.last_power()});
}

// A long record is written less often. Otherwise a host with thousands of definitions could flood
// Redis and the journal.
void HostActor::save(const HostContext& context, SavedCopies copies) {
  constexpr Duration kForHundredVms{1'000};
  const auto size = [](const auto& list) { return list ? std::ssize(*list) : 0; };
  unsaved_ = false;
  save_at_ = context.now + kForHundredVms * (std::max(size(copies.names), size(copies.ends)) / 100);
  context.out.ask(effect::SaveRecord{config_.name, {record_, std::move(copies)}});
}

Instant HostActor::reconcile(const HostContext& context, const HostLoad& load,
                             const Demand& demand) {
  constexpr Instant kNever = Instant::max();
  if (context.now >= record_.maintenance_until().value_or(kNever)) maintain(context, false, {});
  if (context.now >= quarantined_until_.value_or(kNever)) quarantined_until_.reset();
  if (context.now >= profile_.next_cycle_at.value_or(kNever)) update_profile(context);
  if (info_wanted_ && context.now >= read_info_at_) read_info(context);
  if (in_maintenance() && state() == faulty)
    tell(context, Released{});                    // no wake during the repair
  if (demand.stays_off) tell(context, Needed{});  // first, because each event can begin a wake
  tell_last_power(context);
  if (state() != awake || !connected() || !power_.is_connected())
    tell(context, Connected{connected()});
  if (has_fresh_sample(context, load)) tell(context, Sampled{load.sampled_at()});
  if (info_ && info_->state == ports::AgentState::down && demand.residents == 0)
    tell(context, ReportedDown{});
  if (answers()) note_power(LastPower::on);
  check_bmc(context);
  follow_inhibitors(context, demand);
  tell(context, needed(context, demand));
  ready_in_ = time_until_ready(context.now);
  report_idle(context, demand.may_act && demand.vms == 0);

  const auto later = [&](Instant when) { return when > context.now ? when : kNever; };
  const PowerSettings& power = context.settings.power;
  return std::min({power_.due(profile_, power).value_or(kNever),
                   later(rejections_.awake_until(since())), later(save_at_),
                   record_.maintenance_until().value_or(kNever),
                   profile_.next_cycle_at.value_or(kNever), quarantined_until_.value_or(kNever),
                   info_wanted_ ? read_info_at_ : kNever});
}

// The grace may have begun in this very call, so `demand` cannot have it.
void HostActor::follow_inhibitors(const HostContext& context, const Demand& demand) {
  std::optional<Reason> why = demand.inhibited;
  for (const Inhibitor& one : context.inhibitors.of(config_.name))
    if (!why && one.what == Inhibit::grace) why = one.reason();
  if (why != power_.inhibited()) tell(context, Inhibited{std::move(why)});
}

// A host that has just woken waits one turn, because the next turn may choose it for the reserve.
// After a power cut of the whole pool, only its last info shows that a host had VMs.
Needed HostActor::needed(const HostContext& context, const Demand& demand) {
  if (demand.stays_off) return {};
  const bool act = demand.may_act && !context.settings.dry_run;
  if (in_maintenance())
    return {.reboot = demand.reboot && demand.vms == 0 && act && demand.may_sleep && connected()};
  const PowerSettings& power = context.settings.power;
  const bool has_reserve =
      power.reserve != 0 || power.failover_hosts != 0 || !context.settings.schedule.empty();
  const bool too_early =
      (since() == context.now && has_reserve) || context.now < rejections_.awake_until(since());
  const bool free = act && connected() && !too_early && demand.may_sleep;
  if (demand.may_test && demand.vms == 0 && (free || (act && state() == asleep)) &&
      may_begin_test(context))
    begin_test(context);
  const bool tested = power.wake_test == WakeTestMode::off || record_.proven(context.now, power);
  const std::int64_t listed = info_ && !power_.heard_once() ? std::ssize(info_->vms) : 0;
  return {.vms = std::max(demand.vms, listed),
          .may_suspend = free && (tested || test_ == WakeTest::running),
          .unknown = !info_ && demand.leads && !context.settings.dry_run,
          .test_sleep = test_sleep(power),
          .reserve = demand.reserve && test_ == WakeTest::none,
          .watched = demand.watched};
}

// Reports why the host stays awake although nothing needs it. Each reason is reported once.
void HostActor::report_idle(const HostContext& context, bool may_act) {
  if (!may_act || !connected()) return reported_idle_.reset();
  auto why = left_awake(context.now, context.settings.power);
  if (!why && power_.inhibited()) return;  // each libvirt call would repeat the line
  if (!why || may_begin_test(context)) return reported_idle_.reset();
  if (std::exchange(reported_idle_, why->code) != why->code) report(context, *std::move(why));
}

void HostActor::tell(const HostContext& context, const HostEvent& event) {
  const Instant before = since();
  power_.count_silence_from(context.reads_since);
  const HostOutcome outcome = power_.on(context.now, profile_, context.settings.power, event);
  for (const HostEffect& effect : outcome.effects) {
    if (const auto* wake = std::get_if<Wake>(&effect))
      context.out.ask(effect::WakeHost{config_.name, wake->method, wake->attempt});
    if (const auto* command = std::get_if<TellAgent>(&effect)) send(context, command->kind);
    if (std::holds_alternative<AskPower>(effect)) context.out.ask(effect::ReadPower{config_.name});
    if (const auto* person = std::get_if<ManualUse>(&effect))
      context.inhibitors.give_grace({{}, config_.name}, person->how, context.now, *person->until);
  }
  if (!outcome.change) return;
  Reason why = outcome.change->reason;
  if (why.code == went_off_in_use) why.about = config_.name.text;  // for its advice
  const bool rejected = why.code == no_libvirt && connection_.rejected;
  report(context, rejected ? *connection_.rejected : why, outcome.change->from);
  if (why.code == manual_use) reported_idle_ = manual_use;
  changed(context, *outcome.change, context.now - before);
}

void HostActor::send(const HostContext& context, ports::CommandKind kind) {
  const PowerSettings& power = context.settings.power;
  const bool suspends = kind == ports::CommandKind::suspend;
  if (suspends) suspend_command_.reset();
  const Duration ttl = std::min(Duration{10'000}, power.suspend_timeout);
  ports::AgentCommand command{kind, boot(), epoch_for(context.epoch), ttl, suspend_command_};
  if (suspends && power_.reboots()) {
    command.mode = ports::SleepMode::reboot;
  } else if (suspends) {
    if (power.manual_grace > Duration{}) command.manual_grace = power.manual_grace;
    if (profile_.max_sleep > Duration{})
      command.wake_after = test_alarm_.value_or(profile_.max_sleep);
    if (profile_.powers_off()) command.mode = profile_.mode;
  }
  context.out.ask(effect::SendCommand{config_.name, std::move(command)});
}

// The last info of a host that no longer answers tells whether a person has shut it down.
void HostActor::changed(const HostContext& context, const HostChanged& change, Duration took) {
  const auto& [from, to, why] = change;
  const Waking& wake = power_.last_wake();
  const bool woken = from == waking && wake.requests() > 0;
  const bool slept =
      info_ && (profile_.powers_off() ? !slept_boot_.text.empty() : boot() == slept_boot_);
  const bool proves = woken && to == awake && slept && !power_.refused_sleep();
  if (woken && to == awake)
    edit_record().woke(context.now, config_, wake.method(), took,
                       wake.method() == 0 ? took : context.now - wake.turn_since(), proves);
  if (woken && to == faulty) edit_record().failed(config_, wake.method());
  const bool timed =
      why.code == confirmed_asleep && (!profile_.powers_off() || profile_.is_watched());
  if (from == suspending && to == asleep)
    edit_record().slept(timed ? std::optional{took} : std::nullopt);
  if (why.code == shutdown_timed_out) edit_record().slept(took);  // so that the timeout grows
  if (to == suspending && profile_.powers_off()) slept_boot_ = {};
  if (to == asleep) slept_boot_ = boot();
  note_power(power_after(change, record_.last_power()));
  if (from == awake && to == unreachable) read_info_at(std::max(context.now, read_info_at_));
  update_profile(context);
  if (test_ == WakeTest::running)
    judge_test(context, change, proves ? std::optional{took} : std::nullopt);
}

void HostActor::take(const HostContext& context, const ports::Reply& reply) {
  const bool suspends = state() == suspending;
  if (suspends && !suspend_command_ && reply.kind == ports::ReplyKind::accepted)
    suspend_command_ = reply.command;
  if (suspend_command_ != reply.command) return;
  if (reply.kind == ports::ReplyKind::going_down && info_) {
    if (suspends && !power_.reboots()) edit_record().went_down(context.now);
    info_->state = ports::AgentState::down;
    info_->vms.clear();  // the agent has just checked that there are none
    disconnect(context);
  }
  tell(context, CommandAnswered{reply.kind, reply.refusal, reply.detail});
  // The agent sees a domain that we do not know. A new connection lists all domains.
  if (!suspends || reply.refusal != ports::RefusalKind::in_use || connection_.uri.empty()) return;
  disconnect(context);
  connect(context);
}

void HostActor::suspend_sent(const HostContext& context, const std::optional<CommandId>& command,
                             std::string detail) {
  if (!command) return tell(context, CommandLost{std::move(detail)});
  suspend_command_ = command;
}

void HostActor::wake_failed(const HostContext& context, std::int64_t attempt, std::string detail) {
  report(context, {ReasonCode::wake_failed,
                   {},
                   wake_method_name(config_.wake_methods, power_.last_wake().method()),
                   std::move(detail)});
  tell(context, WakeFailed{attempt});
}

// An unknown power state causes a wake, and a dry run wakes no host.
void HostActor::power_read(const HostContext& context, std::optional<ports::Power> power) {
  judge_reading(context, power);
  tell_last_power(context);  // the reading may have been asked for while the host answered
  if (state() == unreachable && power == ports::Power::off && record_.doubts_bmc()) power.reset();
  if (power || !context.settings.dry_run) tell(context, PowerRead{power});
}

void HostActor::use(const HostContext& context, ManualUse how) {
  if (test_ == WakeTest::asked) cancel_wake_test(context, "a person has begun to use the host");
  how.wake = how.wake && !in_maintenance();
  tell(context, std::move(how));
}

void HostActor::release(const HostContext& context) {
  tell(context, Released{});
  context.inhibitors.erase({{}, config_.name, kGraceName});
}

void HostActor::maintain(const HostContext& context, bool on, std::optional<Instant> until) {
  if (in_maintenance() != on || record_.maintenance_until() != until) {
    edit_record().maintain(on, until);
    save_at_ = {};  // before the operator gets an answer
    update_profile(context);
    report(context, {on ? maintenance_begun : maintenance_over, {}, config_.name.text, {}, until});
  }
  if (on) return;
  quarantined_until_.reset();  // its operator has repaired it
  use(context, {"its maintenance has just ended"});
}

bool HostActor::has_alarm() const {
  const bool ignores_alarm = profile_.powers_off() && record_.alarm_works() == false;
  if (profile_.max_sleep == Duration{} || ignores_alarm || power_.reboots()) return false;
  const bool announced_sleep = info_ && info_->state == ports::AgentState::down;
  return state() == suspending ||
         (state() == asleep && announced_sleep && record_.last_power() == LastPower::asleep);
}

void HostActor::wake_to_end_alarm(const HostContext& context) {
  report(context, {alarm_must_end});
  tell(context, ManualUse{.how = "its maintenance has begun", .wake = true, .until = context.now});
}

void HostActor::declare_dead(const HostContext& context) {
  maintain(context, true, {});
  edit_record().set_dead(true);
  if (info_) info_->vms.clear();
  report(context, {declared_dead, {}, config_.name.text});
}

// These lines begin and end the alert `not_ready`.
void HostActor::set_rejections(const HostContext& context, Rejections next, ReasonCode if_ready) {
  const bool was_ready = !std::exchange(rejections_, std::move(next)).why_not_ready();
  const Rejection* why = rejections_.why_not_ready();
  if (why && was_ready) report(context, {.code = host_not_ready, .detail = why->why});
  if (!why && !was_ready) report(context, {if_ready});
}

void HostActor::report(const HostContext& context, Reason reason,
                       std::optional<HostState> from) const {
  const std::string& name = config_.name.text;
  context.out.changes.push_back({ActorKind::host,
                                 name,
                                 name,
                                 std::string{name_of(from.value_or(state()))},
                                 std::string{name_of(state())},
                                 std::move(reason),
                                 {},
                                 {}});
}

}  // namespace actors
