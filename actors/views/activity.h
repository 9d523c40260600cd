// Tells the past from the lines of the tail: each move with its reason and method, and where a VM
// ran. The live page and `nemuri explain --since` use it. Pure.
#pragma once

#include <functional>

#include "actors/api/progress.h"
#include "actors/api/status.h"

namespace actors {

enum class MoveState { waiting, moving, stranded, moved, stayed, gone };
constexpr auto names(MoveState) {
  return std::array{"waiting"sv, "moving"sv, "stranded"sv, "moved"sv, "stayed"sv, "gone"sv};
}

/// All lines about a VM from its choice of a target until it runs again.
struct PastMove {
  HostId source{};
  std::optional<HostId> target{};  ///< none: no host has answered its request
  MoveState state{};
  std::optional<std::string> method{};  ///< none: the migration has not begun
  std::string last{};                   ///< what happened last, or how the move ended
  static void fields(auto& archive, auto& self) {
    archive("source", self.source)("target", self.target)("state", self.state);
    archive("method", self.method)("last", self.last);
  }
};

/// One line of the tail, or a whole move.
struct Activity {
  Duration at{};  ///< since 1970
  ActorKind actor{};
  std::string id{}, name{};  ///< a line about a migration counts for its VM
  std::string from{}, to{};
  std::string text{};  ///< of a move: its reason
  std::optional<PastMove> move{};
  static void fields(auto& archive, auto& self) {
    archive("at_ms", self.at)("actor", self.actor)("id", self.id)("name", self.name);
    archive("from", self.from)("to", self.to)("text", self.text)("move", self.move);
  }
};

/// A VM's time on one host, or a host's time in one state. It lasts until the next one begins.
struct PastStay {
  Duration from{};    ///< since 1970
  std::string where;  ///< the host or the state; empty: the VM did not run
  static void fields(auto& archive, auto& self) {
    archive("from_ms", self.from)("where", self.where);
  }
};

/// The hosts of a VM. `lines`: all that are about it from `since` on, the oldest first.
std::vector<PastStay> stays_of(const api::VmPast& past, const std::vector<api::TailLine>& lines,
                               Duration since);
/// True for why a move began, how it ended, and what else changed a VM's speed or place.
bool is_main_event(const api::TailLine& line);

/// The JSON lines of the tail that a controller still has.
struct TailSource {
  Duration begins{};  ///< since 1970; it has all lines from then on
  /// Passes each line to the function, the newest first, until the function returns false.
  std::function<void(const std::function<bool(std::string_view line)>&)> visit;
};

/// The past of the pool, a VM or a host.
struct Past {
  std::vector<Activity> activities{};  ///< the newest ones, in that order
  std::vector<PastStay> stays{};       ///< the oldest first
  static void fields(auto& archive, auto& self) {
    archive("activities", self.activities)("stays", self.stays);
  }
};

Past past_of_pool(const TailSource& tail);
Past past_of_vm(const TailSource& tail, const api::VmPast& vm);
/// Has the host's own lines, and the moves from and to it. `state`: the present one.
Past past_of_host(const TailSource& tail, const HostId& host, HostState state);

}  // namespace actors
