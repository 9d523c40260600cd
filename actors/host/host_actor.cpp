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

void HostActor::configure(const HostTurn& turn, HostConfig config) {
  config_ = std::move(config);
  update_profile(turn);
  if (connection_.state != Connection::State::closed) connect(turn);  // the URI may be new
}

// Saves the duties, so that the host does not fall asleep while it boots or a service is down.
void HostActor::update_profile(const HostTurn& turn) {
  const std::string binding = config_.sleeps_on_duty ? "" : duties();
  if (binding != record_.duties()) edit_record().serve(binding);
  if (info_ && info_->facts)
    if (const auto mode = sleep_mode(config_, *info_->facts); mode != record_.sleep_mode())
      edit_record().set_sleep_mode(mode);
  profile_ = power_profile(turn.now, config_, record_, turn.settings.power);
}

void HostActor::report_sleep_mode(const HostTurn& turn) const {
  if (!may_sleep() || (!profile_.powers_off() && !turn.settings.dry_run)) return;
  report(turn,
         {.code = sleeps_by, .detail = how_it_sleeps(config_, turn.settings.power, *info_->facts)});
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

void HostActor::load(const HostTurn& turn, const HostRecord& record) {
  record_ = record;
  update_profile(turn);
  if (record_.used_until() > turn.now)
    use(turn, {.how = "before this controller started", .until = record_.used_until()});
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

// A long record is written less often. Otherwise a host with thousands of definitions could flood
// Redis and the journal.
void HostActor::save(const HostTurn& turn, SavedCopies copies) {
  constexpr Duration kForHundredVms{1'000};
  const auto size = [](const auto& list) { return list ? std::ssize(*list) : 0; };
  unsaved_ = false;
  save_at_ = turn.now + kForHundredVms * (std::max(size(copies.names), size(copies.ends)) / 100);
  turn.out.ask(effect::SaveRecord{config_.name, {record_, std::move(copies)}});
}

Instant HostActor::reconcile(const HostTurn& turn, const HostLoad& load, const Demand& demand) {
  constexpr Instant kNever = Instant::max();
  if (turn.now >= record_.maintenance_until().value_or(kNever)) maintain(turn, false, {});
  if (turn.now >= quarantined_until_.value_or(kNever)) quarantined_until_.reset();
  if (turn.now >= profile_.next_cycle_at.value_or(kNever)) update_profile(turn);
  if (info_wanted_ && turn.now >= read_info_at_) read_info(turn);
  if (in_maintenance() && state() == faulty) tell(turn, Released{});  // no wake during the repair
  if (state() == unreachable && was_stopped()) note_power(LastPower::switched_off);
  if (state() == unreachable) tell(turn, Recorded{record_.last_power()});
  tell(turn, Connected{connected()});
  if (has_fresh_sample(turn, load)) tell(turn, Sampled{load.sampled_at()});
  if (info_ && info_->state == ports::AgentState::down && demand.residents == 0)
    tell(turn, ReportedDown{});
  if (answers()) note_power(LastPower::on);
  tell(turn, needed(turn, demand));
  ready_in_ = time_until_ready(turn.now);
  report_idle(turn, demand.may_act && demand.vms == 0);

  const auto later = [&](Instant when) { return when > turn.now ? when : kNever; };
  const PowerSettings& power = turn.settings.power;
  return std::min({power_.due(profile_, power).value_or(kNever),
                   later(rejections_.awake_until(since())), later(save_at_),
                   record_.maintenance_until().value_or(kNever),
                   profile_.next_cycle_at.value_or(kNever), quarantined_until_.value_or(kNever),
                   info_wanted_ ? read_info_at_ : kNever});
}

// A host that has just woken waits one turn, because the next turn may choose it for the reserve.
// After a power cut of the whole pool, only its last info shows that a host had VMs.
Needed HostActor::needed(const HostTurn& turn, const Demand& demand) {
  if (in_maintenance()) return {};
  const PowerSettings& power = turn.settings.power;
  const bool act = demand.may_act && !turn.settings.dry_run;
  const bool too_early =
      (since() == turn.now && (power.reserve != 0 || power.failover_hosts != 0)) ||
      turn.now < rejections_.awake_until(since());
  const bool free = act && connected() && !too_early && demand.may_sleep;
  if (demand.may_test && demand.vms == 0 && (free || (act && state() == asleep)) &&
      may_begin_test(turn))
    begin_test(turn);
  const bool tested = power.wake_test == WakeTestMode::off || record_.proven(turn.now, power);
  const std::int64_t listed = info_ && !power_.heard_once() ? std::ssize(info_->vms) : 0;
  return {.vms = std::max(demand.vms, listed),
          .may_suspend = free && (tested || test_ == WakeTest::running),
          .unknown = !info_ && demand.leads && !turn.settings.dry_run,
          .test_sleep = test_sleep(power),
          .reserve = demand.reserve && test_ == WakeTest::none,
          .watched = demand.watched};
}

// Reports why the host stays awake although nothing needs it. Each reason is reported once.
void HostActor::report_idle(const HostTurn& turn, bool may_act) {
  if (!may_act || !connected()) return reported_idle_.reset();
  auto why = left_awake(turn.now, turn.settings.power);
  if (!why || may_begin_test(turn)) return reported_idle_.reset();
  if (std::exchange(reported_idle_, why->code) != why->code) report(turn, *std::move(why));
}

// Each use by a person extends the time that the host stays awake. To avoid many writes, the record
// gets only an extension of more than a tenth.
void HostActor::tell(const HostTurn& turn, const HostEvent& event) {
  const Instant before = since();
  const HostOutcome outcome = power_.on(turn.now, profile_, turn.settings.power, event);
  for (const HostEffect& effect : outcome.effects) {
    if (const auto* wake = std::get_if<Wake>(&effect))
      turn.out.ask(effect::WakeHost{config_.name, wake->method, wake->attempt});
    if (const auto* command = std::get_if<TellAgent>(&effect)) send(turn, command->kind);
    if (std::holds_alternative<AskPower>(effect)) turn.out.ask(effect::ReadPower{config_.name});
  }
  if (power_.used_until() - record_.used_until() > turn.settings.power.manual_grace / 10)
    edit_record().use(power_.used_until());
  if (!outcome.change) return;
  const Reason& why = outcome.change->reason;
  const bool rejected = why.code == no_libvirt && connection_.rejected;
  report(turn, rejected ? *connection_.rejected : why, outcome.change->from);
  if (why.code == manual_use) reported_idle_ = manual_use;
  changed(turn, *outcome.change, turn.now - before);
}

void HostActor::send(const HostTurn& turn, ports::CommandKind kind) {
  const PowerSettings& power = turn.settings.power;
  const bool suspends = kind == ports::CommandKind::suspend;
  if (suspends) suspend_command_.reset();
  const Duration ttl = std::min(Duration{10'000}, power.suspend_timeout);
  ports::AgentCommand command{kind, boot(), epoch_for(turn.epoch), ttl, suspend_command_};
  if (suspends && power.manual_grace > Duration{}) command.manual_grace = power.manual_grace;
  if (suspends && profile_.max_sleep > Duration{})
    command.wake_after = test_alarm_.value_or(profile_.max_sleep);
  if (suspends && profile_.powers_off()) command.mode = profile_.mode;
  turn.out.ask(effect::SendCommand{config_.name, std::move(command)});
}

// The last info of a host that no longer answers tells whether a person has shut it down.
void HostActor::changed(const HostTurn& turn, const HostChanged& change, Duration took) {
  const auto& [from, to, why] = change;
  const Waking& wake = power_.last_wake();
  const bool woken = from == waking && wake.requests() > 0;
  const bool slept =
      info_ && (profile_.powers_off() ? !slept_boot_.text.empty() : boot() == slept_boot_);
  const bool proves = woken && to == awake && slept && !power_.refused_sleep();
  if (woken && to == awake)
    edit_record().woke(turn.now, config_, wake.method(), took,
                       wake.method() == 0 ? took : turn.now - wake.turn_since(), proves);
  if (woken && to == faulty) edit_record().failed(config_, wake.method());
  const bool timed =
      why.code == confirmed_asleep && (!profile_.powers_off() || profile_.is_watched());
  if (from == suspending && to == asleep)
    edit_record().slept(timed ? std::optional{took} : std::nullopt);
  if (why.code == shutdown_timed_out) edit_record().slept(took);  // so that the timeout grows
  if (to == suspending && profile_.powers_off()) slept_boot_ = {};
  if (to == asleep) slept_boot_ = boot();
  note_power(power_after(change, record_.last_power()));
  if (from == awake && to == unreachable) read_info_at(std::max(turn.now, read_info_at_));
  update_profile(turn);
  if (test_ == WakeTest::running)
    judge_test(turn, change, proves ? std::optional{took} : std::nullopt);
}

void HostActor::take(const HostTurn& turn, const ports::Reply& reply) {
  const bool suspends = state() == suspending;
  if (suspends && !suspend_command_ && reply.kind == ports::ReplyKind::accepted)
    suspend_command_ = reply.command;
  if (suspend_command_ != reply.command) return;
  if (reply.kind == ports::ReplyKind::going_down && info_) {
    if (suspends) edit_record().went_down(turn.now);
    info_->state = ports::AgentState::down;
    info_->vms.clear();  // the agent has just checked that there are none
    disconnect(turn);
  }
  tell(turn, CommandAnswered{reply.kind, reply.refusal, reply.detail});
  // The agent sees a domain that we do not know. A new connection lists all domains.
  if (!suspends || reply.refusal != ports::RefusalKind::in_use || connection_.uri.empty()) return;
  disconnect(turn);
  connect(turn);
}

void HostActor::suspend_sent(const HostTurn& turn, const std::optional<CommandId>& command,
                             std::string detail) {
  if (!command) return tell(turn, CommandLost{std::move(detail)});
  suspend_command_ = command;
}

void HostActor::wake_failed(const HostTurn& turn, std::int64_t attempt, std::string detail) {
  report(turn, {ReasonCode::wake_failed,
                {},
                wake_method_name(config_.wake_methods, power_.last_wake().method()),
                std::move(detail)});
  tell(turn, WakeFailed{attempt});
}

// An unknown power state causes a wake, and a dry run wakes no host.
void HostActor::power_read(const HostTurn& turn, std::optional<ports::Power> power) {
  if (power || !turn.settings.dry_run) tell(turn, PowerRead{power});
}

void HostActor::use(const HostTurn& turn, ManualUse how) {
  if (test_ == WakeTest::asked) cancel_wake_test(turn, "a person has begun to use the host");
  how.wake = how.wake && !in_maintenance();
  tell(turn, std::move(how));
}

void HostActor::release(const HostTurn& turn) {
  tell(turn, Released{});
  edit_record().use(turn.now);
}

void HostActor::maintain(const HostTurn& turn, bool on, std::optional<Instant> until) {
  if (in_maintenance() != on || record_.maintenance_until() != until) {
    edit_record().maintain(on, until);
    save_at_ = {};  // before the operator gets an answer
    update_profile(turn);
    report(turn, {on ? maintenance_begun : maintenance_over, {}, config_.name.text, {}, until});
  }
  if (on) return;
  quarantined_until_.reset();  // its operator has repaired it
  use(turn, {"its maintenance has just ended"});
}

void HostActor::declare_dead(const HostTurn& turn) {
  maintain(turn, true, {});
  edit_record().set_dead(true);
  if (info_) info_->vms.clear();
  report(turn, {declared_dead, {}, config_.name.text});
}

// These lines begin and end the alert `not_ready`.
void HostActor::set_rejections(const HostTurn& turn, Rejections next, ReasonCode if_ready) {
  const bool was_ready = !std::exchange(rejections_, std::move(next)).why_not_ready();
  const Rejection* why = rejections_.why_not_ready();
  if (why && was_ready) report(turn, {.code = host_not_ready, .detail = why->why});
  if (!why && !was_ready) report(turn, {if_ready});
}

void HostActor::report(const HostTurn& turn, Reason reason, std::optional<HostState> from) const {
  const std::string& name = config_.name.text;
  turn.out.changes.push_back({ActorKind::host,
                              name,
                              name,
                              std::string{name_of(from.value_or(state()))},
                              std::string{name_of(state())},
                              std::move(reason),
                              {},
                              {}});
}

}  // namespace actors
