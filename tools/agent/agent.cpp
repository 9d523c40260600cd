#include "tools/agent/agent.h"

#include <algorithm>
#include <utility>

#include "actors/base/text.h"
#include "drivers/os/log.h"
#include "drivers/redis/wire.h"
#include "tools/agent/autostart.h"
#include "tools/agent/cpu_power.h"
#include "tools/agent/disk_records.h"
#include "tools/agent/hardware.h"
#include "tools/agent/host_facts.h"
#include "tools/agent/incoming.h"
#include "tools/agent/membership.h"
#include "tools/agent/migration_tls.h"
#include "tools/agent/mounts.h"

namespace tools::agent {

namespace {

using actors::ports::AgentState;
using actors::ports::CommandKind;
using actors::ports::HostSample;
using actors::ports::InventoryVm;
using actors::ports::RefusalKind;
using actors::ports::Reply;
using actors::ports::ReplyKind;
using reactor::Duration;
using reactor::Result;

constexpr Duration kInventoryLimit{600'000}, kInventoryIsLate{5'000}, kInventoryAgain{1'000};
constexpr Duration kForeignSleep{1'000};  ///< a larger jump of BOOTTIME means a sleep
constexpr Duration kStartLimit{120'000};
constexpr int kStartEvery = 30, kStartTries = 10;  ///< every 30 sampling intervals
constexpr int kUsesEvery = 5;     ///< samples; somebody may wait for the end of a use
constexpr int kMountsEvery = 15;  ///< samples; a mount must answer within this time
constexpr Duration kLookAtEnd{20};
constexpr Duration kLookUntilAsleep{100};

}  // namespace

Agent::Agent(reactor::Loop& loop, AgentSettings settings, const drivers::redis::Endpoint& endpoint,
             actors::BootId boot)
    : loop_(loop),
      settings_(std::move(settings)),
      keys_(settings_.pool),
      slept_so_far_(boottime() - steady_time()),
      validator_(boot),
      suspend_(settings_.ack_limit),
      libvirt_(loop, settings_),
      domains_(loop, settings_, libvirt_,
               {[this] {
                  watch_.note_change();
                  look_at_inventory_if_due();
                },
                [this] { look_at_inventory(); }}),  // libvirt may have a new UUID
      sleeper_(loop, settings_),
      outbox_([this](const Words& words, drivers::redis::ReplyDone done) {
        redis_.command(words, std::move(done));
      }),
      sampling_(loop, settings_, domains_, memory_,
                [this](HostSample sample) { have_sample(std::move(sample)); }),
      redis_(loop, endpoint, {[this] { connected(); }, [this](const auto&) { outbox_.down(); }}),
      commands_(loop, redis_, keys_.commands(settings_.host),
                {[this](std::int64_t epoch) {
                   validator_.heard(epoch);
                   commands_read_ = true;
                   open_outbox();
                 },
                 [this](const ReceivedCommand& command) { heard(command); }}) {
  const HostSize size = read_size(settings_);
  info_.host = settings_.host;
  info_.boot = std::move(boot);
  info_.capacity = size.capacity;
  if (size.cores > 0) info_.cores = size.cores;
  info_.memory = size.memory;
  layout_ = read_memory_layout(settings_);
  info_.address = settings_.address;
  info_.migration_address = settings_.migration_address;
  info_.version = settings_.version;
  info_.disks = read_disk_records();
  look_at_inventory();
  loop_.after(kInventoryIsLate, [this] {
    if (!watch_.known() && !awaits_libvirt_) look_at_inventory();  // its failure is logged
  });
}

// ---- Redis is connected

void Agent::connected() {
  controllers_.learn(redis_);
  access_.confirm();
  open_outbox();
}

// The agent writes its hash after each connect, because Redis may have lost it.
void Agent::open_outbox() {
  if (!commands_read_ || !redis_.up()) return;
  if (watch_.known()) put_info();
  outbox_.up();
}

// ---- libvirt

void Agent::look_at_inventory() {
  libvirt_.inventory(kInventoryLimit, [this](const auto& inventory) { have_inventory(inventory); });
}

void Agent::have_inventory(const Result<Inventory>& inventory) {
  const bool first = !watch_.known();
  if (!inventory.ok()) {
    if (!first) return;  // it is still due at the next sample
    if (!std::exchange(awaits_libvirt_, true))
      drivers::log::warn("waiting for libvirt, which may need a minute to probe QEMU: {}",
                         inventory.error().detail);
    return loop_.after(kInventoryAgain, [this] { look_at_inventory(); });
  }
  auto vms = inventory.value().vms;
  actors::clean_texts(vms);  // readers refuse control characters
  const bool other_vms = watch_.put(std::move(vms), inventory.value().is_complete);
  machine_ = inventory.value().machine;
  services_ = inventory.value().services;
  volumes_ = inventory.value().storage.volumes;
  room_ = inventory.value().storage.room;
  const auto& pending = inventory.value().autostart;
  const bool other_starts = std::exchange(info_.autostart, pending) != pending;
  const bool other_uses = set_uses(inventory.value().uses);
  if (!other_vms && !other_uses && !other_starts && info_.facts == facts()) return;
  if (first) info_.up_since = boottime();
  renew_info();
  if (!first) return;
  sampling_.start();
  if (!pending.empty()) start_unmanaged_later(kStartTries);
}

// The controller comes first, because it knows whether a VM runs elsewhere. Storage may come late,
// but a start after many minutes could be a second copy that nobody expects.
void Agent::start_unmanaged_later(int tries_left) {
  loop_.after(settings_.interval * kStartEvery, [this, tries_left] {
    libvirt_.start_unmanaged(tries_left == 1, kStartLimit, [this, tries_left](const auto& all) {
      if (tries_left > 1 && !(all.ok() && all.value())) start_unmanaged_later(tries_left - 1);
    });
  });
}

// The host's facts can change while the agent runs. For example, a VPN interface may get the
// migration address after the agent has started.
actors::ports::HostFacts Agent::facts() const {
  auto facts = read_host_facts(settings_);
  facts.machine = machine_;
  facts.services = services_;
  if (!volumes_.empty()) facts.local_volumes = volumes_;
  if (has_copier(settings_)) facts.copier = room_;
  facts.memory_layout = layout_;
  facts.swap = memory_.reclaim().space();
  if (!lost_mounts_.empty()) facts.lost_mounts = lost_mounts_;
  if (auto mounts = lockless_mounts(settings_); !mounts.empty())
    facts.lockless_mounts = std::move(mounts);
  facts.cpu_power = read_cpu_power(settings_);
  facts.can_suspend = can_suspend(settings_);
  facts.migration_tls = has_migration_certificates();
  facts.tls = tested_migration_tls();
  facts.access_list = installed_access_list();
  return facts;
}

// True: they have changed.
bool Agent::set_uses(VmUses uses) {
  actors::clean_texts(uses);
  std::ranges::sort(uses);
  uses.resize(std::min(uses.size(), actors::ports::VmUse::kMax));
  return std::exchange(info_.uses, uses) != uses;
}

void Agent::look_at_inventory_if_due() {
  if (watch_.known() && watch_.due(loop_.now(), domains_.domains())) look_at_inventory();
}

void Agent::have_sample(HostSample sample) {
  sample.host = info_.host;
  sample.boot = info_.boot;
  sample.revision = info_.revision;
  dirty_meters_.complete(sample);
  if (sample.seq % actors::ports::kInfoEvery == 0) {
    if (info_.facts && info_.facts->swap != memory_.reclaim().space())
      renew_info();
    else
      outbox_.put_info(write_info(keys_, info_));
  }
  outbox_.put_sample(write_sample(keys_, sample));
  huge_pages_.take(domains_.domains());
  look_at_inventory_if_due();
  if (!info_.uses.empty() && sample.seq % (kUsesEvery * watch_.stretch()) == 0) look_at_inventory();
  if (sample.seq % kMountsEvery == 1) look_at_mounts();
  if (sample.seq % actors::ports::kLayoutEvery == 0) look_at_nodes();
  const auto is_open = [](const auto& record) { return !is_settled(record.state); };
  if (std::ranges::any_of(*info_.disks, is_open) || sample.seq % actors::ports::kInfoEvery == 0)
    look_at_disk_records();
  notice_foreign_sleep();
}

void Agent::look_at_nodes() {
  auto now = read_memory_layout(settings_);
  if (!now || (layout_ && is_about_the_same(*now, *layout_))) return;
  layout_ = std::move(now);
  renew_info();
}

// A copier goes on when the agent restarts, so a record can also change without a report.
void Agent::look_at_disk_records() {
  const auto before = std::exchange(info_.disks, read_disk_records());
  if (info_.disks != before && watch_.known()) renew_info();
}

void Agent::look_at_mounts() {
  const MountWatch::Lost before = std::exchange(lost_mounts_, mounts_.look());
  if (lost_mounts_ != before) renew_info();
}

// ---- the host's hash

// The controller rereads the info only at a higher revision, so only this changes the
// facts.
void Agent::renew_info() {
  info_.facts = facts();
  info_.revision = std::max<std::int64_t>(boottime().count(), info_.revision + 1);
  put_info();
}

void Agent::put_info() {
  info_.epoch = validator_.epoch();
  info_.vms = watch_.inventory();
  outbox_.put_info(write_info(keys_, info_));
}

// ---- commands

void Agent::heard(const ReceivedCommand& heard) {
  const auto epoch = validator_.epoch();
  const auto why_not = validator_.check(heard.command, heard.age);
  if (!heard.command.memory && !heard.command.disks)
    drivers::log::info("command {}: {}", heard.id.text, actors::name_of(heard.command.kind));
  if (validator_.epoch() != epoch && watch_.known()) put_info();
  if (why_not)
    refuse(heard, RefusalKind::stale_command, *why_not);
  else
    follow(heard);
}

void Agent::follow(const ReceivedCommand& heard) {
  switch (heard.command.kind) {
    case CommandKind::suspend:
      manual_grace_ = heard.command.manual_grace;
      return power(actors::agent::SuspendAsked{heard.id, actors::agent::plan_of(heard.command)});
    case CommandKind::cancel: return power(actors::agent::CancelAsked{heard.id, heard.command.of});
    case CommandKind::ack:
      return power(actors::agent::AckHeard{heard.command.of.value_or(actors::CommandId{})});
    case CommandKind::end_incoming: return end_incoming(heard);
    case CommandKind::probe:
      return heard.command.probe->vm ? probe_as_source(heard) : probe_as_target(heard);
    case CommandKind::end_autostart:
      end_autostart(settings_.state_dir, *heard.command.vm);
      return look_at_inventory();
    case CommandKind::judge_start: return;  // the hook reads it
    case CommandKind::plan_memory: return memory_.follow(*heard.command.memory);
    case CommandKind::disks: return copiers_.follow(heard.id, *heard.command.disks);
    case CommandKind::identify: break;
  }
  if (watch_.known()) renew_info();
  accept(heard);
}

// libvirt must answer before the command expires. Later, the controller may already have resumed
// the migration over a new connection, which must not be closed.
void Agent::end_incoming(const ReceivedCommand& heard) {
  const Duration limit = std::min(settings_.look_limit, heard.command.ttl - heard.age);
  const actors::VmId vm = *heard.command.vm;
  libvirt_.waiting(vm, limit, [this, heard, vm](const Result<std::string>& name) {
    const bool no = !name.ok() && name.error().code == reactor::Errc::refused;
    if (!name.ok())
      return refuse(heard, no ? RefusalKind::unable : RefusalKind::not_now, name.error().detail);
    const auto facts = info_.facts.value_or(actors::ports::HostFacts{});
    const PortRange ports{facts.first_port, facts.last_port};
    if (auto failure = agent::end_incoming(settings_, name.value(), vm, ports))
      return refuse(heard, RefusalKind::unable, std::move(*failure));
    accept(heard);
  });
}

void Agent::probe_as_source(const ReceivedCommand& heard) {
  port_check_.find_closed(
      heard.command.probe->ports.value_or(PortCheck::Ports{}),
      [this, heard](const PortCheck::Ports& closed) { probe(heard, std::nullopt, closed); });
}

// A probe comes before each migration. So the target admits a source that has just joined. The
// renewal may also bring another kind of certificate, for which the controller must choose another
// method. It repeats a refused probe, and has our new facts by then.
void Agent::probe_as_target(const ReceivedCommand& heard) {
  access_.confirm([this, heard](const Failure& outdated) {
    if (!info_.facts || info_.facts->tls == tested_migration_tls())
      return probe(heard, outdated, {});
    renew_info();
    refuse(heard, RefusalKind::not_now, "its TLS for migrations has just changed");
  });
}

void Agent::probe(const ReceivedCommand& heard, const Failure& outdated,
                  const PortCheck::Ports& closed) {
  libvirt_.probe(*heard.command.probe, [this, heard, outdated, closed](const auto& result) {
    if (!result.ok()) return refuse(heard, RefusalKind::not_now, result.error().detail);
    VmUses uses = result.value().uses;  // the info must have them, so that it can report their end
    std::ranges::copy_if(info_.uses, std::back_inserter(uses), [&](const auto& use) {
      return !use.vm || use.vm != heard.command.probe->vm;
    });
    if (watch_.known() && set_uses(std::move(uses))) renew_info();
    Reply answer{.host = {}, .command = heard.id, .detail = {}, .probe = result.value()};
    answer.probe->id = heard.command.probe->id;
    answer.probe->outdated = outdated;
    if (!closed.empty()) answer.probe->closed_ports = closed;
    reply(std::move(answer));
  });
}

void Agent::accept(const ReceivedCommand& heard) {
  reply({{}, heard.id, ReplyKind::accepted, {}, {}, {}, heard.command.vm});
}

void Agent::refuse(const ReceivedCommand& heard, RefusalKind refusal, std::string detail) {
  drivers::log::info("command {}: refused: {}", heard.id.text, detail);
  reply({{}, heard.id, ReplyKind::refused, refusal, std::move(detail), {}, heard.command.vm});
}

void Agent::reply(Reply reply) {
  reply.host = settings_.host;
  actors::clean_texts(reply);
  outbox_.put_reply(write_reply(keys_, reply));
}

// ---- sleep and resume

void Agent::power(const actors::agent::PowerEvent& event) {
  const auto deadline = suspend_.deadline();
  for (const actors::agent::PowerAction& action : suspend_.on(loop_.now(), event))
    std::visit([this](const auto& held) { act(held); }, action);
  if (suspend_.deadline() && suspend_.deadline() != deadline)
    loop_.after(*suspend_.deadline() - loop_.now(), [this] { power(actors::agent::TimePassed{}); });
}

void Agent::act(const actors::agent::CheckSleep& action) {
  sleeper_.check(action.plan, [this, look = action.look](Failure failure) {
    if (failure)
      return power(
          actors::agent::SleepChecked{look, actors::agent::Presence::unfit, std::move(*failure)});
    look_for_residents(look);
  });
}

void Agent::look_for_residents(int look) {
  libvirt_.residents(settings_.look_limit, [this, look](const auto& residents) {
    if (!residents.ok())
      return power(actors::agent::SleepChecked{look, actors::agent::Presence::unknown,
                                               residents.error().detail});
    if (!residents.value().empty())
      return power(actors::agent::SleepChecked{look, actors::agent::Presence::in_use,
                                               residents.value().front()});
    if (copiers_.is_busy())
      return power(actors::agent::SleepChecked{look, actors::agent::Presence::unknown,
                                               "its copier works on the disks of a VM"});
    if (!info_.facts || info_.facts->duties != other_duties(settings_))
      return power(actors::agent::SleepChecked{look, actors::agent::Presence::unknown,
                                               "its services for other machines have changed"});
    look_for_people(look);
  });
}

void Agent::look_for_people(int look) {
  libvirt_.uses(settings_.look_limit, [this, look](const Result<VmUses>& uses) {
    if (!uses.ok())
      return power(
          actors::agent::SleepChecked{look, actors::agent::Presence::unknown, uses.error().detail});
    if (set_uses(uses.value())) renew_info();
    auto person = manual_grace_ ? person_at_work(settings_.terminals, *manual_grace_) : Failure{};
    if (!info_.uses.empty()) person = info_.uses.front().what;
    power(actors::agent::SleepChecked{
        look, person ? actors::agent::Presence::person : actors::agent::Presence::quiet,
        person.value_or("")});
  });
}

void Agent::act(const actors::agent::Say& action) {
  drivers::log::info("command {}: {} {}", action.reply.command.text,
                     actors::name_of(action.reply.kind), action.reply.detail);
  reply(action.reply);
}

void Agent::act(const actors::agent::GoDown& /*action*/) {
  sampling_.stop();
  info_.state = AgentState::down;
  renew_info();
}

void Agent::act(const actors::agent::Sleep& action) {
  sleeper_.sleep(action.plan, [this](SleepOutcome outcome) {
    power(actors::agent::SleepEnded{std::move(outcome.failure), outcome.slept});
  });
  look_until_asleep();
}

// Keeps looking for domains, because somebody can start a VM until the kernel freezes all
// processes. If one appears, the agent tells the controller, which must wake this host.
void Agent::look_until_asleep() {
  libvirt_.residents(settings_.look_limit, [this](const auto& residents) {
    if (!suspend_.falls_asleep()) return;
    if (residents.ok() && !residents.value().empty())
      return power(actors::agent::CameLate{residents.value().front()});
    loop_.after(kLookUntilAsleep, [this] { look_until_asleep(); });
  });
}

void Agent::act(const actors::agent::ComeUp& action) {
  access_.forget();
  if (action.slept) begin_after_sleep();
  info_.state = AgentState::up;
  info_.up_since = boottime();
  renew_info();
  if (!ending_) sampling_.start();
}

// The connections may be dead without notice, and commands from before the sleep are stale. The
// outbox opens again when the new end of the commands is known.
void Agent::begin_after_sleep() {
  slept_so_far_ = boottime() - steady_time();
  commands_read_ = false;
  outbox_.down();
  redis_.drop("the host slept");
  commands_.begin_anew();
}

// Notices that somebody else put the host to sleep. The agent must then do the same as after a
// sleep of its own.
void Agent::notice_foreign_sleep() {
  const Duration slept = boottime() - steady_time() - slept_so_far_;
  if (slept < kForeignSleep) return;
  drivers::log::warn("this host slept for {} ms without a command", slept.count());
  sampling_.stop();
  act(actors::agent::ComeUp{true});
  reply({{}, {}, ReplyKind::resumed, {}, {}, slept});
}

// ---- shutdown

// The last info tells the controller that it must not wake this host if it goes off now.
void Agent::end(std::function<void()> ended) {
  ending_ = true;
  sampling_.stop();
  memory_.pauses().warn_of_paused();
  power(actors::agent::Terminating{});
  if (watch_.known() && info_.state == AgentState::up) {
    info_.state = AgentState::stopped;
    renew_info();
  }
  const auto limit = loop_.now() + settings_.exit_limit;
  const auto look = [this, limit, ended = std::move(ended)](const auto& again) -> void {
    if ((outbox_.empty() && memory_.pauses().is_idle()) || loop_.now() >= limit) return ended();
    loop_.after(kLookAtEnd, [again] { again(again); });
  };
  look(look);
}

}  // namespace tools::agent
