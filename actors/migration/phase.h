// The phases of a migration, and which may follow which. Source: design.md §7.
#pragma once

#include <array>
#include <string_view>

namespace actors {

using namespace std::string_view_literals;

enum class Phase {
  preparing,   ///< the VM's definition is being saved
  copying,     ///< stopping the migration is safe
  switched,    ///< the VM left the source: never stop it, never touch the source's copy
  resumed,     ///< runs on the target; memory is still missing
  complete,    ///< runs on the target and has everything
  stayed,      ///< failed; the VM runs on the source as before
  stranded,    ///< broke after the switch; nemuri keeps checking it
  recovering,  ///< nemuri resumes it
  clearing,    ///< the VM is lost; nemuri removes the remains and starts it again
  lost,        ///< no host has a complete copy
  ended        ///< the VM was shut down or ended during the migration
};
constexpr auto names(Phase) {
  return std::array{"preparing"sv, "copying"sv, "switched"sv, "resumed"sv,
                    "complete"sv,  "stayed"sv,  "stranded"sv, "recovering"sv,
                    "clearing"sv,  "lost"sv,    "ended"sv};
}

/// Some phases may follow themselves, to report news.
bool may_follow(Phase from, Phase to);

/// The migration broke: the VM, or what remains of it, is on two hosts.
constexpr bool is_apart(Phase phase) {
  return phase == Phase::stranded || phase == Phase::recovering || phase == Phase::clearing;
}

}  // namespace actors
