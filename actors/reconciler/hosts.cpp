#include "actors/reconciler/hosts.h"

#include "actors/pool/blockers.h"
#include "actors/pool/inhibited.h"
#include "actors/pool/quorum.h"
#include "actors/reconciler/host_failures.h"
#include "reactor/invariant.h"

namespace actors {

using enum ReasonCode;

namespace {

constexpr Duration kReadAgain{1'000};

/// Describes what a person did to cause this event. Empty: it is no sign of a person.
std::string work_of_people(ports::DomainEvent domain_event) {
  switch (domain_event) {
    case ports::DomainEvent::started: return "a VM was started there";
    case ports::DomainEvent::shut_down:
    case ports::DomainEvent::destroyed:
    case ports::DomainEvent::saved:
    case ports::DomainEvent::stopped: return "a VM was stopped there";
    case ports::DomainEvent::changed: return "the definition of a VM changed there";
    default: return {};
  }
}

}  // namespace

// Migrations must hear of a closed connection, because they miss the host's events from then on.
void Hosts::tell(const HostId& id, const std::function<void(HostActor&)>& call) {
  Host* host = pool_.find(id);
  if (!host) return;
  HostActor& actor = host->actor;
  const bool was_connected = actor.connected();
  index(*host, false);
  call(actor);
  index(*host, true);
  pool_.index_disks(*host);
  context_.touch_use(*host);
  if (actor.connected() || (actor.info() && actor.info()->state == ports::AgentState::down))
    guard_.met(id);
  if (was_connected && !actor.connected()) migrations_.disconnected(*host);
}

// An operator's command would wait for ever for a test that cannot begin. And a host that sleeps in
// its test is not woken during a maintenance, so it would block all other tests.
void Hosts::reconcile(Host& host) {
  HostActor& actor = host.actor;
  const bool may_cancel = actor.in_maintenance()
                              ? actor.wake_test() != WakeTest::none
                              : actor.wake_test() == WakeTest::asked && host.watched().empty();
  if (const auto why = may_cancel ? why_awake(pool_, guard_.state(), host) : ""; !why.empty())
    actor.cancel_wake_test(turn(), why);
  const auto usable = [&] {
    return std::tuple{actor.state(), actor.in_maintenance(), actor.quarantined_until()};
  };
  const auto before = usable();
  Demand demand{Pool::needed_by(host),
                std::ssize(host.use.residents),
                !guard_.why_not_leading(),
                guard_.may_act(),
                host.reserve,
                !in_wake_test_,
                std::ssize(host.watched()),
                !host.limits.may_get_vms};
  if (const Inhibitor* one = keeps_awake(pool_, host)) demand.inhibited = one->reason();
  demand.reboot = pool_.reboot.current() && pool_.reboot.ends(host.name(), actor.boot()) &&
                  !forbids_reboot(pool_, host);
  demand.stays_off = awaits_failover(context_, guard_, host);
  context_.queue.set_deadline(host, actor.reconcile(turn(), host.load, demand));
  if (std::get<HostState>(before) != actor.state() && actor.state() == HostState::suspending)
    INVARIANT(Pool::needed_by(host) == 0 && guard_.may_act() && !demand.inhibited);
  if (usable() != before) context_.touch_use(host);
  if (actor.must_save(context_.now)) actor.save(turn(), pool_.inventory.saved(host.name()));
  guard_.count(host);
  if (actor.wake_test() == WakeTest::running) {
    in_wake_test_ = host.name();
  } else if (in_wake_test_ == host.name()) {
    in_wake_test_.reset();
    context_.touch_all();
  }
}

void Hosts::note_changed_copies() {
  for (const HostId& id : pool_.inventory.take_changed())
    tell(id, [](HostActor& host) { host.save_soon(); });
}

// A removed host stays awake while VMs need it, and the policy ignores it. New rules may allow what
// a host has rejected.
void Hosts::configure(const input::HostRecords& records) {
  for (const HostConfig& config : pool_.settings.hosts)
    pool_.hosts.try_emplace(config.name);
  pool_.order_hosts();
  for (auto& [id, host] : pool_.hosts) {
    const bool added = host.name().text.empty();
    HostConfig config = host.position ? pool_.settings.hosts[*host.position] : host.actor.config();
    if (!host.position) config.may_sleep = false;
    tell(id, [&](HostActor& actor) { actor.configure(turn(), config); });
    host.actor.set_rejections(turn(), {}, host_tried_again);
    host.reserve = false;
    const auto is_at_risk = [&](const VmId& vm) {
      return !pool_.settings.dry_run || pool_.inventory.at(vm).copies.size() > 1;
    };
    if (!host.position && std::ranges::any_of(host.copies->all, is_at_risk))
      host.actor.report(turn(), {removed_in_use, {std::ssize(host.copies->all)}});
    if (!added) continue;
    host.admission = Admission{id};
    guard_.wait_for(id);
    if (!guard_.why_not_leading() || records.contains(id)) meet(id, records);
  }
  rebuild_index();
  for (const auto& [id, vm] : pool_.vms)
    inspector_.judge(id);
}

std::vector<HostId> Hosts::drop_removed() {
  std::vector<HostId> dropped;
  for (const HostId& id : removed_) {
    Host& host = pool_.hosts.at(id);
    if (Pool::needed_by(host) > 0 || host.admission.waiting() > 0) continue;
    host.actor.disconnect(turn());
    guard_.met(id);
    guard_.count(host, true);
    if (in_wake_test_ == id) in_wake_test_.reset();
    pool_.inventory.forget(id);
    pool_.hosts.erase(dropped.emplace_back(id));
  }
  if (dropped.empty()) return dropped;
  context_.queue.rebuild(pool_);
  rebuild_index();
  return dropped;
}

void Hosts::rebuild_index() {
  identities_.clear();
  removed_.clear();
  for (auto& [id, host] : pool_.hosts) {
    index(host, true);
    guard_.count(host);
    if (!host.position) removed_.insert(id);
  }
}

void Hosts::index(const Host& host, bool indexed) {
  const HostRecord& record = host.actor.record();
  for (const std::string& identity : {record.machine(), record.boot().value_or(BootId{}).text}) {
    if (!indexed) identities_.erase({identity, host.name()});
    if (indexed && !identity.empty()) identities_.emplace(identity, host.name());
  }
}

void Hosts::take(const input::Leading& event) {
  for (const auto& [id, host] : pool_.hosts)
    meet(id, event.records);
}

// If `records` lacks the host, our record is the newest, and Redis may have lost its copy.
void Hosts::meet(const HostId& id, const input::HostRecords& records) {
  tell(id, [&](HostActor& host) {
    if (!guard_.why_not_leading()) host.read_info(turn());
    if (!records.contains(id)) return host.save_soon();
    host.load(turn(), records.at(id).record);
    pool_.inventory.load(id, records.at(id).copies);
  });
}

// A host that was cut off sends its stored samples, oldest first. Its VMs must not act on their
// average before the newest one has arrived.
void Hosts::take(const input::Stats& event) {
  Host* host = pool_.find(event.host);
  if (!host) return;
  bool taken = false;
  for (const ports::HostSample& sample : event.samples) {
    if (!host->actor.take(turn(), sample, host->load)) continue;
    taken = true;
    vms_.count_waits(*host, sample);
  }
  context_.touch(*host);
  if (taken && pool_.agent_reports(context_.now, *host)) vms_.measure_vms(*host);
}

Host* Hosts::twin_of(const Host& host, const std::string& identity, const auto& counts) {
  for (auto next = identities_.lower_bound({identity, {}});
       next != identities_.end() && next->first == identity; ++next)
    if (Host* other = pool_.find(next->second); other != &host && counts(*other)) return other;
  return nullptr;
}

// Returns the other host of conf.yaml whose machine has written this info, if there is one. A host
// that took such an info would also take that machine's boot id, and so lock its owner out.
const Host* Hosts::owner_of_machine(const Host& host, const ports::HostInfo& info) {
  const std::string machine = info.facts ? info.facts->machine.value_or("") : "";
  if (machine == host.actor.record().machine()) return nullptr;
  return twin_of(host, machine, [&](const Host& other) {
    return other.position && other.actor.record().machine() == machine;
  });
}

// Two agents with the same boot id run on the same machine. An agent with a wrong --host may have
// written this info. The host's own agent may replace it, so we read a rejected info again soon.
void Hosts::take(const input::InfoRead& event) {
  Host* host = pool_.find(event.host);
  if (!host) return;
  context_.touch(*host);
  if (!event.info) return host->actor.read_info_at(context_.now + kReadAgain);
  const ports::HostInfo& info = *event.info;
  const Duration soon = std::max(kReadAgain * 5, pause_after(info));
  const Host* twin = twin_of(*host, info.boot.text, [&](const Host& other) {
    const HostRecord& record = other.actor.record();
    const bool in_use =
        !other.actor.connection().uri.empty() || (other.position && !record.machine().empty());
    return in_use && record.boot() == info.boot;
  });
  if (twin) return reject_twin(*host, *twin, soon, false);
  const auto& known = host->actor.info();
  if (host->actor.is_foreign(info, context_.now, context_.leads_since,
                             !host->use.residents.empty()))
    return reject(
        *host,
        {.code = other_machine, .detail = known ? pool_.libvirt_uri(*host) : "its earlier address"},
        soon);
  if (const Host* owner = owner_of_machine(*host, info))
    return reject_twin(*host, *owner, soon, true);
  const bool same = known && known->facts == info.facts && known->memory == info.memory;
  tell(event.host, [&](HostActor& actor) { actor.take(turn(), info); });
  same ? inspector_.judge_listed(*host) : inspector_.judge_around(*host);
}

// With two names for one machine, every VM there would seem to run twice. A machine belongs to its
// name until this name leads elsewhere or leaves conf.yaml, also after a restart.
void Hosts::take(const input::Connected& event) {
  constexpr Duration kForeignAgain{10'000}, kTwinAgain{60'000};
  const Host* host = pool_.find(event.host);
  if (!host || host->actor.connection().uri.empty()) return;
  if (host->actor.info() && is_other_machine(*host->actor.info(), event.machine)) {
    Reason why{.code = other_machine, .detail = host->actor.connection().uri};
    for (const auto& [id, other] : pool_.hosts)
      if (const auto& info = other.actor.info();
          info && info->facts && info->facts->machine == event.machine)
        why = {.code = same_machine, .about = id.text};
    return reject(*host, why, kForeignAgain);
  }
  const bool is_new = host->actor.record().machine() != event.machine;
  const Host* twin = twin_of(*host, event.machine, [&](const Host& other) {
    const Connection& connection = other.actor.connection();
    const bool reached = !connection.verified_uri.empty() && !connection.rejected;
    return other.actor.record().machine() == event.machine &&
           (reached || (is_new && other.position));
  });
  if (twin) return reject_twin(*host, *twin, kTwinAgain, true);
  tell(event.host, [&](HostActor& actor) { actor.accept_connection(turn(), event.machine); });
}

void Hosts::reject(const Host& host, const Reason& why, Duration pause) {
  tell(host.name(), [&](HostActor& actor) { actor.reject_connection(turn(), why, pause); });
}

// If `twin` is no longer in conf.yaml, the host was renamed. It then inherits all from `twin`.
void Hosts::reject_twin(const Host& host, const Host& twin, Duration pause, bool by_machine) {
  if (twin.position || twin.use.moves > 0) {
    tell(host.name(), [&](HostActor& actor) { actor.forget_identity(by_machine); });
    tell(twin.name(), [&](HostActor& actor) { actor.distrust_info(turn()); });
    return reject(host, {.code = same_machine, .about = twin.name().text}, pause);
  }
  pool_.inventory.rename(twin.name(), host.name());
  tell(host.name(), [&](HostActor& actor) {
    actor.disconnect(turn());
    actor.read_info_at(context_.now + kReadAgain);
    actor.load(turn(), twin.actor.record());
    actor.save_soon();
  });
  tell(twin.name(), [&](HostActor& actor) {
    actor.disconnect(turn());
    actor.forget_identity(true);
  });
  guard_.met(twin.name());
}

// During a migration, nemuri or libvirt may have caused the event. But neither saves a VM or shuts
// it down.
void Hosts::take(const input::DomainEvent& event) {
  const auto& [id, vm, what] = event.domain_event;
  const std::string work = work_of_people(what);
  const bool surely = what == ports::DomainEvent::saved || what == ports::DomainEvent::shut_down;
  if (!work.empty() && (surely || !pool_.migration_of(vm)))
    tell(id, [&](HostActor& host) { host.use(turn(), {work}); });
}

void Hosts::take(const input::WakeTestAsked& event) {
  for (const HostId& id : event.hosts)
    tell(id, [&](HostActor& host) {
      const std::string why = why_awake(pool_, guard_.state(), pool_.hosts.at(id));
      why.empty() ? host.ask_wake_test()
                  : host.report(turn(), {.code = wake_test_impossible, .detail = why});
    });
}

void Hosts::take(const input::Deleted& event) {
  tell(event.host,
       [&](HostActor& host) { host.report(turn(), {entries_deleted, {}, {}, event.why}); });
}

void Hosts::take(const input::Disconnected& event) {
  tell(event.host, [](HostActor& host) { host.connection_lost(); });
}

// Only the info tells what a copier has recorded, and a guest may be waiting for that.
void Hosts::take(const input::AgentReply& event) {
  if (const auto& disks = event.reply.disks;
      disks && (disks->report.outcome != ports::DiskOutcome::running ||
                disks->step == ports::DiskStep::receive))
    tell(event.reply.host, [&](HostActor& host) { host.read_info_at(context_.now); });
  if (event.reply.probe || event.reply.vm || event.reply.start || event.reply.disks) return;
  tell(event.reply.host, [&](HostActor& host) { host.take(turn(), event.reply); });
}

void Hosts::take(const input::CommandSent& event) {
  if (event.command != ports::CommandKind::suspend) return;
  tell(event.host, [&](HostActor& host) { host.suspend_sent(turn(), event.id, event.detail); });
}

void Hosts::take(const input::WakeDone& event) {
  if (const auto& no = event.failure)
    tell(event.host, [&](HostActor& host) { host.wake_failed(turn(), event.attempt, no->detail); });
}

void Hosts::take(const input::PowerDone& event) {
  tell(event.host, [&](HostActor& host) { host.power_read(turn(), event.power); });
}

void Hosts::take(const input::BmcIdentified& event) {
  Host* host = pool_.find(event.host);
  if (!host || !event.identity) return;
  host->actor.bmc_identified(*event.identity,
                             other_owner(pool_, *host, *event.identity) != nullptr);
  context_.touch(*host);
}

// The wake comes only at the begin of a maintenance, while its operator waits for the command.
// Later, somebody may have opened the machine.
void Hosts::take(const input::MaintenanceAsked& event) {
  tell(event.host, [&](HostActor& host) {
    const bool begins = event.on && !host.in_maintenance();
    host.maintain(turn(), event.on, event.until);
    if (begins && host.has_alarm() && !pool_.settings.dry_run) host.wake_to_end_alarm(turn());
  });
}

void Hosts::take(const input::HostWanted& event) {
  tell(event.host, [&](HostActor& host) { host.use(turn(), {"nemuri wake", true}); });
}

void Hosts::declare_dead(const HostId& id) {
  if (!pool_.connected(id)) tell(id, [&](HostActor& host) { host.declare_dead(turn()); });
}

void Hosts::take(const input::HostReleased& event) {
  tell(event.host, [&](HostActor& host) { host.release(turn()); });
}

}  // namespace actors
