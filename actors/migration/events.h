// Events for the record of a migration.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <variant>

#include "actors/ports/hypervisor.h"
#include "reactor/time.h"

namespace actors {

using namespace std::string_view_literals;

enum class End { source, target };
constexpr auto names(End) {
  return std::array{"source"sv, "target"sv};
}

/// Whether a host has rebooted during the migration. `unknown`: its agent is about to report.
enum class Rebooted { no, yes, unknown };
constexpr auto names(Rebooted) {
  return std::array{"no"sv, "yes"sv, "unknown"sv};
}

struct Begin {};
struct DefinitionSaved {
  std::optional<std::string> error;
  bool none = false;  ///< true: there is no definition
};
struct CallEnded {
  std::optional<reactor::Error> error;
};
/// An operator has confirmed that the parts on both hosts are the current VM.
struct ResumeAsked {
  bool third_host_lies = false;  ///< if it has claimed to run the VM
};
struct ResumeEnded {
  std::optional<reactor::Error> error;
};
/// libvirt has destroyed the remains, as nemuri asked.
struct Destroyed {};
/// The remains could not be destroyed, or the VM could not be started.
struct ActFailed {
  ports::DomainAct act;
  std::string why;
  reactor::Errc code = reactor::Errc::refused;  ///< `busy`: the command was never sent
  /// A third host that does not answer, and last had a part of the VM. nemuri waits for it.
  std::optional<HostId> unreachable{};
};
/// The target's agent was told to close the migration's connection. This is the result.
struct CloseAnswered {
  std::optional<std::string> why_not;
  bool answered = true;  ///< false: no answer; the agent may still follow the command
  CommandId command{};   ///< the command that was answered
};
/// The command to close the connection was sent, with this id.
struct CloseSent {
  CommandId command;
};
struct EventReceived {
  End end;
  ports::DomainEvent domain_event;
};
struct Polled {
  End end;
  std::optional<ports::DomainState> state;  ///< none: that host did not answer
  bool job = false;                         ///< a migration job is active on that side
  ports::ShutoffReason shutoff = ports::ShutoffReason::unknown;  ///< if it is shut off
  std::int64_t domain_id = 0;                                    ///< as in ports::DomainStatus
  Rebooted rebooted = Rebooted::no;
  std::optional<HostId> rest_on{};  ///< a third host that may have the other part of this VM
};
/// Result of asking all other hosts for the VM. If no field is set, none of them has the VM.
struct Searched {
  std::optional<HostId> found_on;  ///< this host has the VM, or a part of it
  std::optional<HostId> ended_on;  ///< somebody moved the VM there and ended it
  ports::ShutoffReason shutoff = ports::ShutoffReason::unknown;
  std::optional<HostId> unreachable;  ///< this host did not answer, so it may run the VM
  bool old_end = false;  ///< somebody ended the VM on a host, but probably before this migration
};
/// The VM runs, or ran, on a third host. A search may find no trace of that later.
struct StartedElsewhere {
  HostId host;
};
struct Counted {
  ports::MigrationStats stats;
};
struct EndDisconnected {
  End end;
};
struct Progressed {
  std::optional<ports::MigrationProgress> progress;  ///< none: the source has no figures
};
/// A copier has answered.
struct DisksAnswered {
  ports::DiskAnswer answer;
  bool may_get_space = false;  ///< see DiskCopy::take()
};
/// The target's record says that it owns the VM's local disks.
struct DisksAccepted {};
/// Stops the migration, if that is still safe.
struct Cancel {
  std::string why;  ///< for people
};
/// An operator ends the VM at once, wherever it is.
struct SwitchOff {};
using MigrationEvent =
    std::variant<Cancel, SwitchOff, Progressed, Begin, DefinitionSaved, CallEnded, ResumeAsked,
                 ResumeEnded, CloseSent, CloseAnswered, Destroyed, ActFailed, EventReceived, Polled,
                 Searched, StartedElsewhere, Counted, EndDisconnected, DisksAnswered, DisksAccepted,
                 reactor::Tick>;

}  // namespace actors
