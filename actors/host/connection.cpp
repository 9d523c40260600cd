// The host actor's side of the agent and of libvirt.
#include "actors/base/json_text.h"
#include "actors/base/text.h"
#include "actors/host/host_actor.h"
#include "actors/messages/effect.h"

namespace actors {

using ports::AgentState;
using reactor::Instant;

Duration pause_after(const ports::HostInfo& info) {
  constexpr std::size_t kOfHost = 4'000, kOfVm = 100, kOfRecord = 150, kEachMs = 32;  // bytes
  static const std::size_t kEmpty = json_text(ports::Attachments{}).size();
  std::size_t length = kOfHost + (info.disks ? info.disks->size() * kOfRecord : 0);
  for (const ports::InventoryVm& vm : info.vms)
    length += kOfVm + vm.name.size() + (vm.unmovable ? vm.unmovable->size() : 0) +
              (vm.attachments == ports::Attachments{} ? kEmpty : json_text(vm.attachments).size());
  return Duration{length / kEachMs};
}

// A sample that contradicts the info makes us read the info again, even if we ignore the sample. A
// stopped agent sends no samples. If some arrive, another host's agent may have reported the stop.
bool HostActor::take(const HostContext& context, const ports::HostSample& sample, HostLoad& load) {
  using enum SampleGuard::Verdict;
  if (sample.boot == record_.boot()) own_sample_at_ = context.now;
  const auto fault = [&] {
    return guard_.wrong() ? std::optional{guard_.wrong()->code} : std::nullopt;
  };
  const auto before = fault();
  const auto verdict =
      guard_.judge(context.now, sample, info_ ? info_->cores : std::nullopt, context.reads_since);
  if (fault() != before) tell(context, SamplesIgnored{guard_.wrong()});
  if (verdict == anew) load.forget();
  const bool taken =
      (verdict == good || verdict == anew) &&
      load.take(context.now, sample, context.settings, info_ ? info_->capacity : Mcores{});
  const bool fits = info_ && info_->boot == sample.boot && info_->revision >= sample.revision &&
                    (info_->state == AgentState::up || state() == HostState::suspending);
  if (!fits && (taken || guard_.wrong())) info_wanted_ = true;
  return taken;
}

// True for a sample of this boot, taken after the agent's last start or resume, and not late.
bool HostActor::has_fresh_sample(const HostContext& context, const HostLoad& load) const {
  const auto sampled = load.sampled_at();
  return sampled && info_ && info_->state == AgentState::up && info_->boot == load.boot() &&
         load.revision() >= info_->up_since.count() &&
         context.now - *sampled < context.settings.power.unreachable_after;
}

void HostActor::read_info(const HostContext& context) {
  constexpr Duration kTimeout{5'000};
  read_info_at(context.now + kTimeout);
  context.out.ask(effect::ReadInfo{config_.name});
}

void HostActor::read_info_at(Instant when) {
  info_wanted_ = true;
  read_info_at_ = when;
}

bool HostActor::is_foreign(const ports::HostInfo& info, Instant now, Instant leads_since,
                           bool has_vms) const {
  constexpr Duration kAgentReports{10'000};  // an agent that runs sends a sample within this time
  if (!is_other_machine(info, record_.machine())) return false;
  const bool may_report = now - std::max(own_sample_at_, leads_since) < kAgentReports;
  return (info.boot != record_.boot() && may_report) ||
         (info_ && has_vms && info.address != info_->address);
}

namespace {

std::optional<std::string> tls_fault(const ports::HostInfo& info) {
  return info.facts && info.facts->tls ? info.facts->tls->fault : std::nullopt;
}

}  // namespace

// Call this before the record learns of a new boot.
void HostActor::count_swap_writes(const HostContext& context, const ports::HostInfo& info) {
  if (!info.facts || !info.facts->swap) return;
  SwapWrites writes = record_.swap_writes();
  const Kib counter = info.facts->swap->written;
  const bool is_new_boot = record_.boot() && record_.boot() != info.boot;
  const bool has_begun = writes.counter() || info.facts->swap->size > Kib{};
  if (!has_begun || (writes.counter() == counter && !is_new_boot)) return;
  writes.count(context.now, counter, is_new_boot, swap_budget(context.settings, info.memory));
  edit_record().set_swap_writes(writes);
}

// A host that was suspended continues its old boot. A new boot means that it lost its memory. Calls
// to a sleeping host would only hang.
void HostActor::take(const HostContext& context, const ports::HostInfo& info) {
  if (connected() && is_other_machine(info, record_.machine())) disconnect(context);
  info_wanted_ = false;
  read_info_at_ = context.now + pause_after(info);
  if (record_.is_dead() && record_.boot() != info.boot) edit_record().set_dead(false);
  count_swap_writes(context, info);
  if (record_.boot() != info.boot) edit_record().booted(info.boot);
  const bool was_down = state() == HostState::asleep || state() == HostState::waking;
  if (was_down && info_ && info_->boot != info.boot && !profile_.powers_off() && !in_maintenance())
    report(context, {ReasonCode::booted_instead});
  const auto fault = tls_fault(info);
  if (context.settings.migration.tls && fault != (info_ ? tls_fault(*info_) : std::nullopt))
    report(context, fault ? Reason{.code = ReasonCode::tls_fails, .detail = in_quotes(*fault)}
                          : Reason{ReasonCode::tls_works});
  const bool first = !std::exchange(info_, info);
  if (record_.is_dead()) info_->vms.clear();  // Redis still has its last report
  const bool could_sleep = may_sleep();
  const ports::SleepMode mode = profile_.mode;
  update_profile(context);
  if (info.facts && (first || profile_.mode != mode)) report_sleep_mode(context);
  if (could_sleep && !may_sleep())
    report(context, {.code = ReasonCode::provides_services, .detail = duties()});
  info.state == AgentState::down ? disconnect(context) : connect(context);
}

// A host without an info is woken, and then its own agent writes a new one. If nemuri has never
// reached an unreachable host, that host may be asleep, too.
void HostActor::distrust_info(const HostContext& context) {
  const bool was_never_reached = state() == HostState::unreachable && record_.machine().empty();
  const bool may_be_asleep = state() == HostState::asleep || was_never_reached;
  if (!info_ || info_->state != AgentState::up || !may_be_asleep) return;
  disconnect(context);
  info_.reset();
}

std::string HostActor::libvirt_uri(const Settings& settings) const {
  return actors::libvirt_uri(settings, config_, info_ ? info_->address : std::string{});
}

void HostActor::connect(const HostContext& context) {
  const std::string uri = libvirt_uri(context.settings);
  if (std::exchange(connection_.uri, uri) == uri) return;
  connection_.state = Connection::State::connecting;
  context.out.ask(effect::Connect{config_.name, uri});
}

void HostActor::accept_connection(const HostContext& context, const std::string& machine) {
  connection_ = {Connection::State::connected, connection_.uri, context.now, connection_.uri, {}};
  if (record_.machine() != machine) edit_record().set_machine(machine);
  if (!record_.is_dead()) return;
  edit_record().set_dead(false);
  read_info_at(context.now);
}

// The driver connects again by itself.
void HostActor::connection_lost() {
  if (connected()) connection_.state = Connection::State::connecting;
}

void HostActor::reject_connection(const HostContext& context, const Reason& why, Duration pause) {
  disconnect(context);
  read_info_at(context.now + pause);
  const auto before = std::exchange(connection_.rejected, why);
  if (!before || before->code != why.code) report(context, why);
}

void HostActor::forget_identity(bool machine) {
  record_.booted({});
  if (machine && !record_.machine().empty()) edit_record().set_machine({});
}

void HostActor::disconnect(const HostContext& context) {
  connection_.state = Connection::State::closed;
  if (!std::exchange(connection_.uri, {}).empty())
    context.out.ask(effect::Disconnect{config_.name});
}

}  // namespace actors
