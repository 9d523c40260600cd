// The phases of a migration, and which may follow which. Source: design.md §7.
#pragma once

#include <array>
#include <string_view>

namespace actors {

using namespace std::string_view_literals;

enum class Phase {
  preparing,   ///< the VM's definition is being saved
  copying,     ///< stopping the migration is safe
  switched,    ///< the VM left the source; never abort now, or touch the source's copy
  resumed,     ///< runs on the target; memory is still missing
  complete,    ///< runs on the target and has everything
  stayed,      ///< failed; the VM is on the source as before, or was restarted there
  stranded,    ///< broken, or its state is unclear; nemuri keeps checking both hosts
  recovering,  ///< nemuri resumes the broken postcopy
  clearing,    ///< the VM is lost; nemuri removes the remains and starts it again
  lost,        ///< no host has a complete copy
  ended        ///< the VM ended, or somebody else moved or started it meanwhile
};
constexpr auto names(Phase) {
  return std::array{"preparing"sv,  "copying"sv, "switched"sv, "resumed"sv,
                    "complete"sv,   "failed"sv,  "stranded"sv, "recovering"sv,
                    "restarting"sv, "lost"sv,    "ended"sv};
}

/// True if this change of phase is allowed. Some phases may repeat, to report a new reason.
bool may_follow(Phase from, Phase to);

/// True if the migration is in trouble: the VM, or its remains, may be on two hosts.
constexpr bool is_apart(Phase phase) {
  return phase == Phase::stranded || phase == Phase::recovering || phase == Phase::clearing;
}

}  // namespace actors
