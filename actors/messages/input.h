// The inputs of a turn: everything from outside that may change a decision, in order of arrival.
//
// The journal stores each input completely (fields), except samples. Samples stay in their host's
// stream `stats:H`, and the journal stores only their range. Source: design.md §5 "journal".
#pragma once

#include "actors/history/history.h"
#include "actors/messages/host_record.h"
#include "actors/messages/inhibitors.h"
#include "actors/messages/reboot_plan.h"
#include "actors/messages/repair_plan.h"
#include "actors/ports/agent_commands.h"
#include "actors/ports/cloud.h"
#include "actors/ports/host_wake.h"
#include "actors/ports/store.h"

namespace actors::input {

using namespace std::string_view_literals;

/// The error that a call to a port returned.
struct Failure {
  reactor::Errc code = reactor::Errc::unreachable;
  std::string detail;
  static void fields(auto& archive, auto& self) {
    archive("code", self.code)("detail", self.detail);
  }
};

struct Stats {
  static constexpr auto kKind = "stats"sv;
  HostId host;
  StreamId first, last;
  std::int64_t malformed = 0;
  std::vector<ports::HostSample> samples;  ///< not in the journal: a replay reads first..last
  std::optional<std::int64_t> count{};     ///< number of samples; lets a replay notice missing ones
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("first", self.first)("last", self.last);
    archive("malformed", self.malformed)("count", self.count);
  }
};

/// The data that a host had written into Redis was deleted.
struct Deleted {
  static constexpr auto kKind = "deleted"sv;
  HostId host;
  std::string why;
  static void fields(auto& archive, auto& self) { archive("host", self.host)("why", self.why); }
};

struct InfoRead {
  static constexpr auto kKind = "info"sv;
  HostId host;
  std::optional<ports::HostInfo> info;  ///< none: the host never sent one, or reading failed
  static void fields(auto& archive, auto& self) { archive("host", self.host)("info", self.info); }
};

struct AgentReply {
  static constexpr auto kKind = "reply"sv;
  ports::Reply reply;
  static void fields(auto& archive, auto& self) { archive("reply", self.reply); }
};

struct Connected {
  static constexpr auto kKind = "connected"sv;
  HostId host;
  std::vector<ports::DomainStatus> domains;
  std::string machine{};  ///< as in ports::HostDomains
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("domains", self.domains)("machine", self.machine);
  }
};

struct Disconnected {
  static constexpr auto kKind = "disconnected"sv;
  HostId host;
  std::string why;
  static void fields(auto& archive, auto& self) { archive("host", self.host)("why", self.why); }
};

struct DomainEvent {
  static constexpr auto kKind = "domain_event"sv;
  ports::EventReport domain_event;
  static void fields(auto& archive, auto& self) { archive("domain_event", self.domain_event); }
};

struct Counted {
  static constexpr auto kKind = "migration_stats"sv;
  ports::MigrationStats stats;
  static void fields(auto& archive, auto& self) { archive("stats", self.stats); }
};

struct ProgressRead {
  static constexpr auto kKind = "progress_read"sv;
  HostId host;
  VmId vm;
  std::optional<ports::MigrationProgress> progress;  ///< none: the host has no figures
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("vm", self.vm)("progress", self.progress);
  }
};

struct StatusRead {
  static constexpr auto kKind = "status_read"sv;
  HostId host;
  VmId vm;
  std::optional<ports::DomainStatus> status;  ///< none: the host did not answer
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("vm", self.vm)("status", self.status);
  }
};

struct HostAnswer {
  HostId host;
  std::optional<ports::DomainStatus> status;  ///< none: the host did not answer
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("status", self.status);
  }
};

/// The answers of the hosts that effect::Search has asked.
struct Searched {
  static constexpr auto kKind = "searched"sv;
  std::optional<MigrationId> migration;
  std::vector<HostAnswer> answers;
  std::optional<HostId> on_again{};  ///< the dead host, if its BMC says "on"
  static void fields(auto& archive, auto& self) {
    archive("migration", self.migration)("answers", self.answers)("on_again", self.on_again);
  }
};

struct Inspected {
  static constexpr auto kKind = "inspected"sv;
  HostId host;
  std::optional<ports::Inspection> inspection;  ///< none: the host did not answer
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("inspection", self.inspection);
  }
};

/// A call for a migration has returned.
struct CallDone {
  MigrationId migration;
  std::optional<Failure> failure;
  static void fields(auto& archive, auto& self) {
    archive("migration", self.migration)("failure", self.failure);
  }
};

/// The call that saves a VM's definition, or the stage of its migration, has returned.
struct DefinitionDone : CallDone {
  static constexpr auto kKind = "definition_done"sv;
};

struct MigrateDone : CallDone {
  static constexpr auto kKind = "migrate_done"sv;
  std::optional<VmId> vm{};  ///< only from another manager, whose call outlasts the migration
  static void fields(auto& archive, auto& self) {
    CallDone::fields(archive, self);
    archive("vm", self.vm);
  }
};

struct ResumeDone : CallDone {
  static constexpr auto kKind = "resume_done"sv;
};

/// The result of starting or destroying a domain, or a failure to stop one.
struct ActDone {
  static constexpr auto kKind = "act_done"sv;
  HostId host;
  VmId vm;
  ports::DomainAct act = ports::DomainAct::destroy;
  std::optional<Failure> failure;  ///< busy: the call was not made
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("vm", self.vm)("act", self.act)("failure", self.failure);
  }
};

struct CommandSent {
  static constexpr auto kKind = "command_sent"sv;
  HostId host;
  ports::CommandKind command = ports::CommandKind::suspend;
  std::optional<CommandId> id;  ///< none: the command may not have reached the stream
  std::string detail;
  std::optional<VmId> vm{};  ///< the VM that the command names
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("command", self.command)("id", self.id)("detail", self.detail);
    archive("vm", self.vm);
  }
};

struct WakeDone {
  static constexpr auto kKind = "wake_done"sv;
  HostId host;
  std::int64_t attempt = 0;
  std::optional<Failure> failure;
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("attempt", self.attempt)("failure", self.failure);
  }
};

/// Redis has, or may have, snapshots of this VM.
struct SnapshotsSaved {
  static constexpr auto kKind = "snapshots_saved"sv;
  VmId vm;
  static void fields(auto& archive, auto& self) { archive("vm", self.vm); }
};

/// The result of effect::RestoreSnapshots.
struct SnapshotsRestored {
  static constexpr auto kKind = "snapshots_restored"sv;
  HostId host;
  VmId vm;
  std::optional<Failure> failure;
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("vm", self.vm)("failure", self.failure);
  }
};

/// An operator wants to test that these hosts wake.
struct WakeTestAsked {
  static constexpr auto kKind = "wake_test_asked"sv;
  std::vector<HostId> hosts;
  static void fields(auto& archive, auto& self) { archive("hosts", self.hosts); }
};

/// An operator starts a VM on the host that defines it.
struct StartAsked {
  static constexpr auto kKind = "start_asked"sv;
  VmId vm;
  HostId host;
  bool by_client = false;  ///< a client of the libvirt socket makes the call, and reports ActDone
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("host", self.host)("by_client", self.by_client);
  }
};

/// An operator creates a VM. Its definition may contain passwords, so it is not in the journal.
struct CreateAsked {
  static constexpr auto kKind = "create_asked"sv;
  VmId vm;
  HostId host;
  std::string name;
  Kib memory;
  bool by_client = false;  ///< as in StartAsked
  std::optional<ports::Binding> binding{};
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("host", self.host)("name", self.name)("memory_kib", self.memory);
    archive("by_client", self.by_client)("binding", self.binding);
  }
};

/// An operator stops a VM.
struct StopAsked {
  static constexpr auto kKind = "stop_asked"sv;
  VmId vm;
  bool at_once = false;  ///< true: power the VM off without a shutdown of the guest
  static void fields(auto& archive, auto& self) { archive("vm", self.vm)("at_once", self.at_once); }
};

/// An operator begins or ends the maintenance of a host.
struct MaintenanceAsked {
  static constexpr auto kKind = "maintenance_asked"sv;
  HostId host;
  bool on = true;
  std::optional<reactor::Instant> until{};  ///< none: until an operator ends it
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("on", self.on)("until", self.until);
  }
};

/// An operator does not need the host any more, so it may sleep at once.
struct HostReleased {
  static constexpr auto kKind = "host_released"sv;
  HostId host;
  static void fields(auto& archive, auto& self) { archive("host", self.host); }
};

/// An operator wants to use this host.
struct HostWanted {
  static constexpr auto kKind = "host_wanted"sv;
  HostId host;
  static void fields(auto& archive, auto& self) { archive("host", self.host); }
};

/// Somebody takes an inhibitor, or renews it.
struct InhibitAsked {
  static constexpr auto kKind = "inhibit_asked"sv;
  Inhibitor inhibitor{};
  static void fields(auto& archive, auto& self) { archive("inhibitor", self.inhibitor); }
};

struct InhibitEnded {
  static constexpr auto kKind = "inhibit_ended"sv;
  InhibitorId id{};
  static void fields(auto& archive, auto& self) { archive("id", self.id); }
};

/// An operator moves a VM.
struct MoveAsked {
  static constexpr auto kKind = "move_asked"sv;
  VmId vm;
  HostId to;
  static void fields(auto& archive, auto& self) { archive("vm", self.vm)("to", self.to); }
};

/// An operator calls off the move of a VM.
struct CancelAsked {
  static constexpr auto kKind = "cancel_asked"sv;
  VmId vm;
  static void fields(auto& archive, auto& self) { archive("vm", self.vm); }
};

/// An operator has confirmed a plan of `nemuri recover`.
struct RepairAsked {
  static constexpr auto kKind = "repair_asked"sv;
  RepairPlan plan{};
  static void fields(auto& archive, auto& self) { archive("plan", self.plan); }
};

/// The result of effect::CheckRepair or effect::RepairCall.
struct RepairCallDone {
  static constexpr auto kKind = "repair_call_done"sv;
  std::optional<Failure> failure{};  ///< busy: the call was not made
  static void fields(auto& archive, auto& self) { archive("failure", self.failure); }
};

/// A request of `nemuri reboot`.
struct RebootAsked {
  static constexpr auto kKind = "reboot_asked"sv;
  RebootAction action{};
  std::vector<HostId> hosts{};  ///< only for `begin`
  std::string client{};
  bool has_command = false;
  std::string why{};  ///< only for `failed`
  static void fields(auto& archive, auto& self) {
    archive("action", self.action)("hosts", self.hosts)("client", self.client);
    archive("has_command", self.has_command)("why", self.why);
  }
};

/// A standby controller or a replica of Redis has failed, or is ready again.
struct StandbyChanged {
  static constexpr auto kKind = "standby_changed"sv;
  std::string lacks;  ///< for people; empty: all are ready
  static void fields(auto& archive, auto& self) { archive("lacks", self.lacks); }
};

struct AlertDone {
  static constexpr auto kKind = "alert_done"sv;
  std::optional<Failure> failure;
  static void fields(auto& archive, auto& self) { archive("failure", self.failure); }
};

struct PowerDone {
  static constexpr auto kKind = "power"sv;
  HostId host;
  std::optional<ports::Power> power;
  std::string detail;
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("power", self.power)("detail", self.detail);
  }
};

struct Pinged {
  static constexpr auto kKind = "pinged"sv;
  HostId host;
  std::optional<bool> answers;
  std::string why{};  ///< why `answers` is not known
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("answers", self.answers)("why", self.why);
  }
};

/// An effect::PingWitness has got an answer.
struct WitnessAnswered {
  static constexpr auto kKind = "witness_answered"sv;
  HostId host;
  static void fields(auto& archive, auto& self) { archive("host", self.host); }
};

struct BmcIdentified {
  static constexpr auto kKind = "bmc_identified"sv;
  HostId host;
  std::optional<ports::BmcIdentity> identity;
  std::string why{};  ///< why `identity` is not known
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("identity", self.identity)("why", self.why);
  }
};

struct PowerOffFailed {
  static constexpr auto kKind = "power_off_failed"sv;
  HostId host;
  std::string why;
  static void fields(auto& archive, auto& self) { archive("host", self.host)("why", self.why); }
};

/// The result of effect::PlanRepair.
struct RepairPlanned {
  static constexpr auto kKind = "repair_planned"sv;
  HostId host;
  bool as_if_off = false;
  RepairPlan plan{};
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("as_if_off", self.as_if_off)("plan", self.plan);
  }
};

/// The result of effect::PlanMove.
struct MovePlanned {
  static constexpr auto kKind = "move_planned"sv;
  RepairPlan plan{};
  static void fields(auto& archive, auto& self) { archive("plan", self.plan); }
};

/// The result of effect::CheckStart.
struct StartChecked {
  static constexpr auto kKind = "start_checked"sv;
  HostId host;
  VmId vm;
  std::vector<ports::ResourceStatus> resources{};
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("vm", self.vm)("resources", self.resources);
  }
};

struct CloudRead {
  static constexpr auto kKind = "cloud_read"sv;
  std::vector<ports::CloudHost> changed{};  ///< since the last reading
  std::optional<Failure> failure{};
  Duration time{};                           ///< as in ports::CloudReading
  std::vector<ports::Creation> creations{};  ///< those that the reconciler does not know
  static void fields(auto& archive, auto& self) {
    archive("changed", self.changed)("failure", self.failure)("time_ms", self.time);
    archive("creations", self.creations);
  }
};

struct CordonDone {
  static constexpr auto kKind = "cordon_done"sv;
  HostId host;
  std::optional<Failure> failure;
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("failure", self.failure);
  }
};

using HostRecords = std::map<HostId, SavedHost>;
/// Until when the policy may not move each VM.
using Holds = std::map<VmId, reactor::Instant>;

/// This controller leads, and this is the content of the store. A reconciler gets `records`,
/// `inhibitors`, `histories`, `repair` and `reboot` only once. After an interruption its own are
/// the newest, and it saves them again.
struct Leading {
  static constexpr auto kKind = "leading"sv;
  std::int64_t epoch = 0;
  HostRecords records{};
  std::vector<ports::SavedMigration> moves{};
  std::vector<VmId> snapshots{};  ///< the VMs that have saved snapshots
  std::vector<Inhibitor> inhibitors{};
  LoadHistories histories{};
  std::optional<Holds> holds{};
  std::optional<SavedRepair> repair{};
  std::optional<RebootPlan> reboot{};
  static void fields(auto& archive, auto& self) {
    archive("epoch", self.epoch)("records", self.records)("moves", self.moves);
    archive("snapshots", self.snapshots)("inhibitors", self.inhibitors)("histories",
                                                                        self.histories);
    archive("holds", self.holds)("repair", self.repair)("reboot", self.reboot);
  }
};

/// Comes with the first tick, and again when the wall clock or the time zone changes.
struct ClockSet {
  static constexpr auto kKind = "clock_set"sv;
  Duration local_time{};  ///< local time since 1970, minus the loop's clock
  static void fields(auto& archive, auto& self) { archive("local_time_ms", self.local_time); }
};

/// What the host's meter has shown about its power.
struct Calibrated {
  static constexpr auto kKind = "calibrated"sv;
  HostId host;
  ports::Watts watts;
  static void fields(auto& archive, auto& self) { archive("host", self.host)("watts", self.watts); }
};

struct NotLeading {
  static constexpr auto kKind = "not_leading"sv;
  std::string why;
  static void fields(auto& archive, auto& self) { archive("why", self.why); }
};

struct NewSettings {
  static constexpr auto kKind = "settings"sv;
  Settings settings;
  std::string difference;  ///< for people: what changed
  HostRecords records{};   ///< of the hosts that are added
  static void fields(auto& archive, auto& self) {
    archive("settings", self.settings)("difference", self.difference)("records", self.records);
  }
};

/// conf.yaml has faults, or has none any more.
struct SettingsChecked {
  static constexpr auto kKind = "settings_checked"sv;
  std::string faults{};  ///< for people
  static void fields(auto& archive, auto& self) { archive("faults", self.faults); }
};

/// A machine has used a line of `nemuri host add`.
struct HostJoined {
  static constexpr auto kKind = "host_joined"sv;
  HostId host;
  std::string machine;        ///< for people: its address and its key
  bool replaces_key = false;  ///< this host had another key, which is revoked now
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("machine", self.machine)("replaces_key", self.replaces_key);
  }
};

/// The controller has read no samples for a second: it was paused, or Redis did not answer. So the
/// silence of hosts until now proves nothing.
struct SamplesUnread {
  static constexpr auto kKind = "samples_unread"sv;
  reactor::Duration since{};  ///< how long ago it last read them
  static void fields(auto& archive, auto& self) { archive("since_ms", self.since); }
};

struct Ticked {
  static constexpr auto kKind = "tick"sv;
  static void fields(auto&, auto&) {}
};

}  // namespace actors::input

namespace reactor {
using namespace std::string_view_literals;
constexpr auto names(Errc) {
  return std::array{"busy"sv,     "locked"sv,   "refused"sv, "unreachable"sv, "outcome_unknown"sv,
                    "vanished"sv, "malformed"sv};
}
}  // namespace reactor

namespace actors {

using Input =
    std::variant<input::Stats, input::Deleted, input::InfoRead, input::AgentReply, input::Connected,
                 input::Disconnected, input::DomainEvent, input::Counted, input::StatusRead,
                 input::Searched, input::Inspected, input::DefinitionDone, input::MigrateDone,
                 input::ResumeDone, input::ActDone, input::CommandSent, input::WakeDone,
                 input::PowerDone, input::WakeTestAsked, input::MaintenanceAsked, input::HostWanted,
                 input::HostReleased, input::InhibitAsked, input::InhibitEnded, input::MoveAsked,
                 input::CreateAsked, input::StartAsked, input::StopAsked, input::AlertDone,
                 input::Leading, input::NotLeading, input::NewSettings, input::SettingsChecked,
                 input::Ticked, input::SnapshotsSaved, input::SnapshotsRestored, input::ClockSet,
                 input::Calibrated, input::RepairAsked, input::RepairCallDone, input::CloudRead,
                 input::CordonDone, input::StandbyChanged, input::ProgressRead, input::CancelAsked,
                 input::HostJoined, input::SamplesUnread, input::RebootAsked, input::Pinged,
                 input::PowerOffFailed, input::RepairPlanned, input::WitnessAnswered,
                 input::BmcIdentified, input::MovePlanned, input::StartChecked>;

}  // namespace actors
