// Commands to the agents on the hosts, through the stream `commands:H` (design.md §5).
//
// In every implementation (drivers/redis, drivers/sim), a call returns at once. Its `done` runs
// exactly once, on the loop, never from inside the call.
#pragma once

#include "actors/ports/disks.h"
#include "actors/ports/done.h"
#include "actors/ports/memory.h"
#include "actors/ports/probe.h"

namespace actors::ports {

using namespace std::string_view_literals;

enum class CommandKind {
  suspend,  ///< go to sleep, in the given mode
  cancel,
  ack,            ///< the controller has received the reply `going_down`
  identify,       ///< write new host info
  end_incoming,   ///< close the connection of a VM that waits for a source that is gone
  probe,          ///< report the state of disks, networks and other resources
  end_autostart,  ///< take a VM off the list of those that wait for their start; has no reply
  judge_start,    ///< the answer to libvirt's hook; has no reply
  plan_memory,    ///< replaces the last MemoryPlan; has no reply
  disks           ///< an order for the host's copier; may have several replies
};
constexpr auto names(CommandKind) {
  return std::array{"suspend"sv,      "cancel"sv, "ack"sv,           "identify"sv,
                    "end_incoming"sv, "probe"sv,  "end_autostart"sv, "judge_start"sv,
                    "plan_memory"sv,  "disks"sv};
}

enum class SleepMode {
  suspend,   ///< to RAM (ACPI S3)
  poweroff,  ///< a clean shutdown (S5); the wake is a boot
  reboot     ///< only in a command: the host returns by itself
};
constexpr auto names(SleepMode) {
  return std::array{"suspend"sv, "poweroff"sv, "reboot"sv};
}

struct AgentCommand {
  CommandKind kind = CommandKind::suspend;
  BootId boot;                  ///< the agent refuses a command for another boot of its host
  std::int64_t epoch = 0;       ///< the agent refuses a command from an earlier controller
  reactor::Duration ttl{};      ///< the agent refuses a command older than this, by Redis's clock
  std::optional<CommandId> of;  ///< cancel, ack: the suspend command that they refer to
  /// suspend: the host's own clock wakes it after this time, even if the controller and the network
  /// are gone
  std::optional<reactor::Duration> wake_after{};
  /// suspend: refuse it if somebody typed in a terminal of the host within this time
  std::optional<reactor::Duration> manual_grace{};
  std::optional<VmId> vm{};  ///< only for end_incoming, end_autostart and judge_start
  std::optional<Probe> probe{};
  std::optional<SleepMode> mode{};         ///< suspend: how the host sleeps; none: to RAM
  std::optional<std::string> objection{};  ///< judge_start: why the VM must not start
  std::optional<MemoryPlan> memory{};
  std::optional<DiskOrder> disks{};
  static void fields(auto& archive, auto& self) {
    archive("command", self.kind)("boot", self.boot)("epoch", self.epoch)("ttl_ms", self.ttl);
    archive("of", self.of)("wake_after_ms", self.wake_after)("manual_grace_ms", self.manual_grace);
    archive("vm", self.vm)("probe", self.probe)("mode", self.mode)("objection", self.objection);
    archive("memory", self.memory)("disks", self.disks);
  }
};

inline AgentCommand probe_command(BootId boot, std::int64_t epoch, Probe probe) {
  return {.kind = CommandKind::probe,
          .boot = std::move(boot),
          .epoch = epoch,
          .ttl = kProbeTimeout,
          .of = {},
          .probe = std::move(probe)};
}

class AgentCommands {
 public:
  virtual ~AgentCommands() = default;

  /// Writes a command into the host's stream. Success does not mean that the agent read it. The
  /// agent's answer comes later, as an input of a turn. Errors: unreachable, outcome_unknown (the
  /// connection broke during the call, so the command may have been written).
  virtual void give(const HostId& host, const AgentCommand& command, Done<CommandId> done) = 0;
};

}  // namespace actors::ports
