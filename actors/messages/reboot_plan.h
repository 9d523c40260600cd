// How far `nemuri reboot` has come. The next controller continues from here. Source: design.md §14.
#pragma once

#include "actors/base/fields.h"

namespace actors {

using namespace std::string_view_literals;

/// The steps of each host, and then the two ends of the whole reboot.
enum class RebootStep { wake, drain, command, reboot, check, stopped, done };
constexpr auto names(RebootStep) {
  return std::array{"wake"sv, "drain"sv, "command"sv, "reboot"sv, "check"sv, "stopped"sv, "done"sv};
}

enum class RebootAction {
  begin,
  resume,  ///< another client takes over; after a stop, the current host begins again
  cancel,
  succeeded,  ///< the operator's command for the current host
  failed
};
constexpr auto names(RebootAction) {
  return std::array{"begin"sv, "resume"sv, "cancel"sv, "succeeded"sv, "failed"sv};
}

struct RebootPlan {
  std::vector<HostId> left{};  ///< the first one is the current host
  std::vector<HostId> done{};  ///< they have rebooted
  RebootStep step = RebootStep::done;
  std::string client{};      ///< a name that the client has chosen for itself
  bool has_command = false;  ///< each host waits for a command of that client
  BootId boot{};             ///< the boot of the current host that must end; empty: not known yet
  std::string why{};         ///< why it has stopped, or was cancelled
  bool is_active() const { return step < RebootStep::stopped; }
  static void fields(auto& archive, auto& self) {
    archive("left", self.left)("done", self.done)("step", self.step)("client", self.client);
    archive("has_command", self.has_command)("boot", self.boot)("why", self.why);
  }
};

}  // namespace actors
