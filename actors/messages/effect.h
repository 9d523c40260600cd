// Actions that a turn requests. An effect with `kConsequences` starts only when the turn is in the
// journal (design.md §5). All other effects, and the abort of a migration, start at once.
#pragma once

#include "actors/messages/change.h"
#include "actors/messages/host_record.h"
#include "actors/messages/inhibitors.h"
#include "actors/messages/repair_plan.h"
#include "actors/ports/agent_commands.h"
#include "actors/ports/hypervisor.h"
#include "actors/ports/store.h"

namespace actors::effect {

using namespace std::string_view_literals;

struct OfHost {
  HostId host;
  static void fields(auto& archive, auto& self) { archive("host", self.host); }
};

struct OfDomain {
  HostId host;
  VmId vm;
  static void fields(auto& archive, auto& self) { archive("host", self.host)("vm", self.vm); }
};

/// A migration, with the data that Redis stores about it.
struct OfMove {
  MigrationId migration;
  ports::SavedMigration move;
  static void fields(auto& archive, auto& self) {
    archive("migration", self.migration)("move", self.move);
  }
};

/// A migration, with the arguments for libvirt.
struct OfCall {
  MigrationId migration;
  ports::MigrateCall call;
  static void fields(auto& archive, auto& self) {
    auto& call = self.call;
    archive("migration", self.migration)("vm", call.vm)("source", call.source);
    archive("target", call.target)("bandwidth_mib_s", call.bandwidth_mib_s);
    ports::MigrationMethod::fields(archive, call.method);
    archive("postcopy_bandwidth_mib_s", call.postcopy_bandwidth_mib_s);
    archive("target_uri", call.target_uri)("migration_address", call.migration_address);
    archive("tls", call.tls)("mirrored", call.mirrored);
  }
};

struct ReadInfo : OfHost {
  static constexpr auto kKind = "read_info"sv;
  static constexpr bool kConsequences = false;
};

struct Connect {
  static constexpr auto kKind = "connect"sv;
  static constexpr bool kConsequences = false;
  HostId host;
  std::string uri;
  static void fields(auto& archive, auto& self) { archive("host", self.host)("uri", self.uri); }
};

struct Disconnect : OfHost {
  static constexpr auto kKind = "disconnect"sv;
  static constexpr bool kConsequences = false;
};

struct ReadStatus : OfDomain {
  static constexpr auto kKind = "read_status"sv;
  static constexpr bool kConsequences = false;
};

struct ReadProgress : OfDomain {
  static constexpr auto kKind = "read_progress"sv;
  static constexpr bool kConsequences = false;
};

/// Asks these hosts for a VM.
struct Search {
  static constexpr auto kKind = "search"sv;
  static constexpr bool kConsequences = false;
  std::optional<MigrationId> migration;  ///< none: the repair asks
  VmId vm;
  std::vector<HostId> hosts;
  std::optional<HostId> dead{};  ///< this host cannot be asked, so its BMC is read first
  static void fields(auto& archive, auto& self) {
    archive("migration", self.migration)("vm", self.vm)("hosts", self.hosts)("dead", self.dead);
  }
};

struct Inspection {
  static constexpr auto kKind = "inspection"sv;
  static constexpr bool kConsequences = false;
  ports::InspectCall call;
  static void fields(auto& archive, auto& self) {
    auto& call = self.call;
    archive("host", call.host)("vms", call.vms)("cpus", call.cpus);
  }
};

struct ReadPower : OfHost {
  static constexpr auto kKind = "read_power"sv;
  static constexpr bool kConsequences = false;
};

struct Ping {
  static constexpr auto kKind = "ping"sv;
  static constexpr bool kConsequences = false;
  HostId host;
  std::string uri;  ///< of its libvirt
  static void fields(auto& archive, auto& self) { archive("host", self.host)("uri", self.uri); }
};

struct PingWitness {
  static constexpr auto kKind = "ping_witness"sv;
  static constexpr bool kConsequences = false;
  HostId host;  ///< that has named the witness
  ports::Witness witness;
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("witness", self.witness);
  }
};

struct IdentifyBmc : OfHost {
  static constexpr auto kKind = "identify_bmc"sv;
  static constexpr bool kConsequences = false;
};

struct PowerOff : OfHost {
  static constexpr auto kKind = "power_off"sv;
  static constexpr bool kConsequences = true;
};

/// Asks what `nemuri recover` would do about this host.
struct PlanRepair {
  static constexpr auto kKind = "plan_repair"sv;
  static constexpr bool kConsequences = false;
  HostId host;
  bool as_if_off = false;  ///< whatever its BMC says
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("as_if_off", self.as_if_off);
  }
};

/// Asks for a plan that gives VMs that are shut off to other hosts.
struct PlanMove {
  static constexpr auto kKind = "plan_move"sv;
  static constexpr bool kConsequences = false;
  RepairQuestion question;
  static void fields(auto& archive, auto& self) { archive("question", self.question); }
};

/// Asks the host's agent for all that the VM needs to start there.
struct CheckStart : OfDomain {
  static constexpr auto kKind = "check_start"sv;
  static constexpr bool kConsequences = false;
};

/// Reads the VM's definition on the source, and saves it in Redis: before the migration, and again
/// before a lost VM is restarted. Before the migration, also moves the VM's snapshots to Redis.
struct SaveDefinition : OfMove {
  static constexpr auto kKind = "save_definition"sv;
  static constexpr bool kConsequences = true;
};

/// Saves the new stage of the migration beside the definition.
struct UpdateMigration : OfMove {
  static constexpr auto kKind = "update_migration"sv;
  static constexpr bool kConsequences = true;
};

struct DropDefinition {
  static constexpr auto kKind = "drop_definition"sv;
  static constexpr bool kConsequences = false;  // the VM runs completely on one host, or has ended
  VmId vm;
  static void fields(auto& archive, auto& self) { archive("vm", self.vm); }
};

/// Moves the VM's saved snapshots from Redis to this host.
struct RestoreSnapshots : OfDomain {
  static constexpr auto kKind = "restore_snapshots"sv;
  static constexpr bool kConsequences = true;
};

struct Migrate : OfCall {
  static constexpr auto kKind = "migrate"sv;
  static constexpr bool kConsequences = true;
};

struct ResumePostcopy : OfCall {
  static constexpr auto kKind = "resume_postcopy"sv;
  static constexpr bool kConsequences = true;
};

struct Act : ports::ActCall {
  static constexpr auto kKind = "act"sv;
  static constexpr bool kConsequences = true;
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("vm", self.vm)("act", self.act)("name", self.name);
    archive("downtime_ms", self.downtime);
  }
};

/// Starts a lost VM from its saved definition.
struct RestartVm : OfDomain {
  static constexpr auto kKind = "restart_vm"sv;
  static constexpr bool kConsequences = true;
};

/// Defines and starts the VM of an input::CreateAsked, or of the repair.
struct Create : OfDomain {
  static constexpr auto kKind = "create"sv;
  static constexpr bool kConsequences = true;
};

/// Plans the repair again. If the plan is the same, saves the definitions that its steps need.
struct CheckRepair {
  static constexpr auto kKind = "check_repair"sv;
  static constexpr bool kConsequences = true;
  static void fields(auto&, auto&) {}
};

/// A step of the repair that is one call of libvirt.
struct RepairCall : OfDomain {
  static constexpr auto kKind = "repair_call"sv;
  static constexpr bool kConsequences = true;
  RepairAction action{};
  static void fields(auto& archive, auto& self) {
    OfDomain::fields(archive, self);
    archive("action", self.action);
  }
};

/// Saves what is left of the repair for the next controller.
struct SaveRepair {
  static constexpr auto kKind = "save_repair"sv;
  static constexpr bool kConsequences = false;
  static void fields(auto&, auto&) {}
};

/// Saves how far `nemuri reboot` has come.
struct SaveReboot {
  static constexpr auto kKind = "save_reboot"sv;
  static constexpr bool kConsequences = false;
  static void fields(auto&, auto&) {}
};

/// Saves the host's record for the next controller.
struct SaveRecord {
  static constexpr auto kKind = "save_record"sv;
  static constexpr bool kConsequences = false;
  HostId host;
  SavedHost record;
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("record", self.record);
  }
};

/// Saves the inhibitor as it is now, or deletes it.
struct SaveInhibitor {
  static constexpr auto kKind = "save_inhibitor"sv;
  static constexpr bool kConsequences = false;
  InhibitorId id{};
  static void fields(auto& archive, auto& self) { archive("id", self.id); }
};

struct SendCommand {
  static constexpr auto kKind = "send_command"sv;
  static constexpr bool kConsequences = true;
  HostId host;
  ports::AgentCommand command;
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("command", self.command);
  }
};

/// A command that changes nothing. If it gets lost, the next one follows.
struct Probe : SendCommand {
  static constexpr auto kKind = "probe"sv;
  static constexpr bool kConsequences = false;
};

/// Does not wait for the journal, because one more awake host does no harm (design.md §8, 5).
struct WakeHost {
  static constexpr auto kKind = "wake"sv;
  static constexpr bool kConsequences = false;
  HostId host;
  std::int64_t method = 0, attempt = 0;  ///< as in actors/host/waking.h
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("method", self.method)("attempt", self.attempt);
  }
};

struct ReadCloud {
  static constexpr auto kKind = "read_cloud"sv;
  static constexpr bool kConsequences = false;
  static void fields(auto&, auto&) {}
};

struct Cordon {
  static constexpr auto kKind = "cordon"sv;
  static constexpr bool kConsequences = true;
  HostId host;
  bool on = true;
  static void fields(auto& archive, auto& self) { archive("host", self.host)("on", self.on); }
};

/// Runs the alert command, also while Redis is away.
struct SendAlert {
  static constexpr auto kKind = "alert"sv;
  static constexpr bool kConsequences = false;
  Alert alert;
  static void fields(auto& archive, auto& self) { Alert::fields(archive, self.alert); }
};

}  // namespace actors::effect

namespace actors {

using Effect = std::variant<
    effect::ReadInfo, effect::Connect, effect::Disconnect, effect::ReadStatus, effect::Search,
    effect::Inspection, effect::ReadPower, effect::SaveDefinition, effect::UpdateMigration,
    effect::DropDefinition, effect::Migrate, effect::ResumePostcopy, effect::Act, effect::RestartVm,
    effect::Create, effect::SaveRecord, effect::SaveInhibitor, effect::SendCommand, effect::Probe,
    effect::WakeHost, effect::SendAlert, effect::RestoreSnapshots, effect::ReadCloud,
    effect::Cordon, effect::CheckRepair, effect::RepairCall, effect::SaveRepair,
    effect::ReadProgress, effect::SaveReboot, effect::Ping, effect::PowerOff, effect::PlanRepair,
    effect::PingWitness, effect::IdentifyBmc, effect::PlanMove, effect::CheckStart>;

/// The result of a turn.
struct Turn {
  std::vector<Change> changes;
  std::vector<Effect> effects;
  /// The starts of libvirt clients that have failed, each with the cause for people.
  std::map<VmId, std::string> failed_starts{};
  void ask(Effect effect) { effects.push_back(std::move(effect)); }
};

}  // namespace actors
