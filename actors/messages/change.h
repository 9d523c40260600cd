// What a turn tells people: lines of the tail (what changed, and why), and alerts.
#pragma once

#include <algorithm>

#include "actors/base/reason.h"

namespace actors {

enum class ActorKind { vm, host, migration, pool };
constexpr auto names(ActorKind) {
  return std::array{"vm"sv, "host"sv, "migration"sv, "pool"sv};
}

/// The states of the pool. Tail lines that report no change of state show `running` instead.
enum class PoolState { leading, held, not_leading, paused };
constexpr auto names(PoolState) {
  return std::array{"leading"sv, "held"sv, "not_leading"sv, "paused"sv};
}

struct Change {
  ActorKind kind = ActorKind::pool;
  std::string id;        ///< UUID, host name, migration id, or the pool's name
  std::string name;      ///< for people
  std::string from, to;  ///< equal: an event without a change of state
  Reason reason;
  std::string vm, host;  ///< the VM and host involved; for `nemuri tail --vm` and `--host`
  static void fields(auto& archive, auto& self) {
    archive("actor", self.kind)("id", self.id)("name", self.name)("from", self.from);
    archive("to", self.to)("reason", self.reason)("vm", self.vm)("host", self.host);
  }
};

/// True if the text of a Change names a value of this enum.
template <class State>
bool is_one_of(std::string_view text) {
  return std::ranges::count(names(State{}), text) > 0;
}

enum class AlertKind {
  stranded,
  lost,
  twice,
  faulty,
  held,
  ping_pong,
  not_ready,
  snapshots,
  not_started,
  unschedulable,
  degraded,
  unreachable,
  maintenance_stuck,
  migrations_failing,
  in_use,
  misconfigured,
  out_of_memory,
  key_replaced,
  reboot_stuck,
  io_error,
  mount_lost,
  no_spare,
  disks,
  damaged,  ///< this and `down` are sent before a controller leads, so no journal has them
  down
};
constexpr auto names(AlertKind) {
  return std::array{"stranded"sv,
                    "lost"sv,
                    "twice"sv,
                    "faulty"sv,
                    "held"sv,
                    "ping_pong"sv,
                    "not_ready"sv,
                    "snapshots"sv,
                    "not_started"sv,
                    "unschedulable"sv,
                    "degraded"sv,
                    "unreachable"sv,
                    "maintenance_stuck"sv,
                    "migrations_failing"sv,
                    "in_use"sv,
                    "misconfigured"sv,
                    "out_of_memory"sv,
                    "key_replaced"sv,
                    "reboot_stuck"sv,
                    "io_error"sv,
                    "mount_lost"sv,
                    "no_spare"sv,
                    "disks"sv,
                    "damaged"sv,
                    "down"sv};
}

enum class AlertStep { raised, repeated, cleared };
constexpr auto names(AlertStep) {
  return std::array{"raised"sv, "repeated"sv, "cleared"sv};
}

struct Alert {
  AlertKind kind = AlertKind::stranded;
  AlertStep step = AlertStep::raised;
  std::int64_t times = 0;  ///< how often it was sent, including now; its end does not count
  ActorKind actor = ActorKind::vm;
  std::string id{}, name{};  ///< of the VM, the host, or the pool
  std::string host{};        ///< the VM's host; empty: the alert is not about a VM
  reactor::Instant since{};
  Reason reason{};  ///< the newest reason; if cleared: what ended the alert
  static void fields(auto& archive, auto& self) {
    archive("alert", self.kind)("step", self.step)("times", self.times)("actor", self.actor);
    archive("id", self.id)("name", self.name)("host", self.host)("since", self.since);
    archive("reason", self.reason);
  }
};

}  // namespace actors
