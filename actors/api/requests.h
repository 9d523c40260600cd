// What a client can ask the controller. actors/commands/ checks the commands.
#pragma once

#include "actors/api/progress.h"
#include "actors/api/status.h"

namespace actors::api {

/// Asks for the hosts, VMs, migrations and alerts. A standby refuses it.
struct GetStatus {
  static constexpr auto kKind = "status"sv;
  using Answer = Status;
  static void fields(auto&, auto&) {}
};

/// Asks which controller leads. A standby answers it, too.
struct GetControllers {
  static constexpr auto kKind = "controllers"sv;
  using Answer = Controllers;
  static void fields(auto&, auto&) {}
};

/// Asks for the last reading of each watt meter.
struct GetMeters {
  static constexpr auto kKind = "meters"sv;
  using Answer = Meters;
  static void fields(auto&, auto&) {}
};

/// Asks why a host does not sleep, or where a VM could go.
struct Explain {
  static constexpr auto kKind = "explain"sv;
  using Answer = Explanation;
  std::string name{};  ///< a host, or the name or UUID of a VM
  Duration since{};    ///< for a VM: also give its load in this last period
  static void fields(auto& archive, auto& self) {
    archive("name", self.name)("since_ms", self.since);
  }
};

/// Asks how far `reboot` has come. A controller that does not lead refuses it.
struct GetReboot {
  static constexpr auto kKind = "reboot_status"sv;
  using Answer = RebootStatus;
  static void fields(auto&, auto&) {}
};

/// A request that only the command socket takes.
struct Command {
  using Answer = Progress;
  /// What a controller answers while it does not lead. None: it takes the command.
  static constexpr std::optional kIfNotLeading{reactor::Errc::refused};
  bool wait = false;  ///< the client will ask for the progress until the command is done
  static void fields(auto& archive, auto& self) { archive("wait", self.wait); }
};

/// Asks what has become of a command. The controller remembers the 256 that were asked for last.
struct GetProgress {
  static constexpr auto kKind = "progress"sv;
  using Answer = Progress;
  std::string operation{};  ///< from the command's answer
  static void fields(auto& archive, auto& self) { archive("operation", self.operation); }
};

/// All that the controller knows.
struct PoolSnapshot {
  static constexpr auto kKind = "state"sv;
  reactor::Instant t{};    ///< on the controller's own clock
  std::string snapshot{};  ///< as in the journal; its content may change with each release
  static void fields(auto& archive, auto& self) {
    archive("t_ms", self.t)("snapshot", self.snapshot);
  }
};

/// Asks for the controller's state, from which `nemuri plan` makes its picture. Changes nothing.
struct GetState {
  static constexpr auto kKind = "state"sv;
  using Answer = PoolSnapshot;
  static void fields(auto&, auto&) {}
};

/// Chooses the host for a new VM. Changes nothing.
struct Place : Command {
  static constexpr auto kKind = "place"sv;
  std::string xml{};  ///< libvirt's definition, with a UUID
  HostId to{};        ///< empty: nemuri chooses
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("xml", self.xml)("to", self.to);
  }
};

/// Defines a VM and starts it. Done when it runs.
struct Create : Place {
  static constexpr auto kKind = "create"sv;
};

/// Starts a VM that is shut off. Done when it runs.
struct Start : Command {
  static constexpr auto kKind = "start"sv;
  std::string name{};  ///< or UUID
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("name", self.name);
  }
};

/// Shuts a VM down, or cancels its start. Done when it is off.
struct Stop : Command {
  static constexpr auto kKind = "stop"sv;
  std::string name{};    ///< or UUID
  bool at_once = false;  ///< do not ask the guest
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("name", self.name)("at_once", self.at_once);
  }
};

/// Moves a VM. Done when it runs on the target.
struct Migrate : Command {
  static constexpr auto kKind = "migrate"sv;
  std::string name{};  ///< or UUID
  HostId to{};         ///< empty: nemuri chooses
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("name", self.name)("to", self.to);
  }
};

/// Calls off the move of a VM, unless it has switched to postcopy. Done when the VM rests.
struct CancelMigration : Command {
  static constexpr auto kKind = "cancel_migration"sv;
  std::string name{};  ///< or UUID
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("name", self.name);
  }
};

/// Plans the repair of a VM or host. Changes nothing. Done when the plan is there, so set `wait`.
struct Recover : Command {
  static constexpr auto kKind = "recover"sv;
  std::string name{};  ///< a host, or the name or UUID of a VM
  RepairOptions options{};
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("name", self.name)("options", self.options);
  }
};

/// Confirms a plan of `recover`. Done after its last step.
struct Repair : Command {
  static constexpr auto kKind = "repair"sv;
  RepairPlan plan{};  ///< as `recover` gave it; nemuri refuses a plan that it would no longer make
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("plan", self.plan);
  }
};

/// Begins or ends the maintenance of hosts. Done when they are empty.
struct Maintenance : Command {
  static constexpr auto kKind = "maintenance"sv;
  std::vector<HostId> hosts{};
  bool on = true;                  ///< the default is true; false: end it
  std::optional<Duration> time{};  ///< none: until it is ended
  std::optional<bool> dry_run{};   ///< true: only say where the VMs would go
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("hosts", self.hosts)("on", self.on)("time_ms", self.time)("dry_run", self.dry_run);
  }
};

/// Reboots hosts in turn. Done at once. In the step `command`, the client runs its command for the
/// current host, and then sends `succeeded` or `failed`.
struct Reboot : Command {
  static constexpr auto kKind = "reboot"sv;
  static constexpr std::optional kIfNotLeading{reactor::Errc::busy};
  RebootAction action{};
  std::vector<HostId> hosts{};    ///< for `begin`; empty: all. For a result: its host
  std::string client{};           ///< any unique name
  bool has_command = false;       ///< for `begin` and `resume`
  std::string why{};              ///< for `failed`
  std::optional<bool> dry_run{};  ///< for `begin`; true: only say what would happen
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("action", self.action)("hosts", self.hosts)("client", self.client);
    archive("has_command", self.has_command)("why", self.why)("dry_run", self.dry_run);
  }
};

/// Lets empty hosts sleep, although a person has just used them. Done when they sleep.
struct Sleep : Command {
  static constexpr auto kKind = "sleep"sv;
  std::vector<HostId> hosts{};
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("hosts", self.hosts);
  }
};

/// Wakes hosts, and keeps them awake for `power.manual_grace`. Done at once.
struct Wake : Command {
  static constexpr auto kKind = "wake"sv;
  static constexpr std::optional<reactor::Errc> kIfNotLeading{};
  std::vector<HostId> hosts{};
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("hosts", self.hosts);
  }
};

/// Puts empty hosts to sleep and wakes them again. Done when each has a result.
struct TestWake : Command {
  static constexpr auto kKind = "wake_test"sv;
  std::vector<HostId> hosts{};
  bool all_empty = false;  ///< also test all empty hosts that may sleep
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("hosts", self.hosts)("all_empty", self.all_empty);
  }
};

/// Takes, renews or ends an inhibitor. Done when its hosts are awake and its VMs do not migrate.
struct Inhibit : Command {
  static constexpr auto kKind = "inhibit"sv;
  // Scripts must not fail because the controller has just started.
  static constexpr std::optional kIfNotLeading{reactor::Errc::busy};
  std::string subject{};  ///< a host, or the name or UUID of a VM; empty: the pool
  std::string name{};     ///< of the inhibitor; if it is empty, `end` ends those that need no name
  actors::Inhibit what = actors::Inhibit::all;  ///< `all` (the default), `sleep` or `pause`
  std::string why{};                            ///< for people
  std::optional<Duration> time{};               ///< none: until it is ended
  bool lease = false;  ///< it ends after 30 s, unless the request is repeated
  bool end = false;
  static void fields(auto& archive, auto& self) {
    Command::fields(archive, self);
    archive("subject", self.subject)("name", self.name)("what", self.what)("why", self.why);
    archive("time_ms", self.time)("lease", self.lease)("end", self.end);
  }
};

/// The requests that only read. Both sockets take them.
using Queries = std::tuple<GetStatus, GetControllers, GetMeters, Explain, GetReboot>;
using Commands =
    std::tuple<GetProgress, GetState, Place, Create, Start, Stop, Migrate, CancelMigration, Recover,
               Repair, Maintenance, Reboot, Sleep, Wake, TestWake, Inhibit>;

}  // namespace actors::api
