// Reads what Redfish reports about a host, and writes the requests that nemuri sends.
// Source: DSP0266 (protocol), ComputerSystem and Resource schemas; docs/power.md, "Redfish".
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/base/units.h"
#include "actors/ports/host_wake.h"
#include "reactor/result.h"

namespace drivers::power::redfish {

/// The only ResetTypes that nemuri can send. A wake uses one of the first two.
enum class Request { on, push_power_button, force_off };

/// The paths that the service root links to. If a link is missing, the path is the usual one.
struct Root {
  std::string sessions, systems;
};
Root read_root(std::string_view body);

/// The path that a resource gives for itself, in `@odata.id`. Empty: it gives none.
std::string read_own_path(std::string_view body);

/// The path of the only member of the collection of systems. Errors: refused (none, or several).
reactor::Result<std::string> only_system(std::string_view body);

struct System {
  std::string said;                                 ///< the text of PowerState; empty: missing
  std::optional<actors::ports::Power> power;        ///< none: missing or unknown
  std::string target;                               ///< path of the Reset action
  std::optional<std::vector<std::string>> allowed;  ///< allowed ResetTypes; none: not listed
  std::string action_info;  ///< path of a resource that lists the ResetTypes; empty: none
  std::string chassis{};    ///< path of the chassis, which reports the watts; empty: none
  std::string uuid{};       ///< empty: missing
};

/// PoweringOff counts as on, because the host is not off yet. Paused counts as asleep. Errors:
/// malformed (no JSON object).
reactor::Result<System> read_system(std::string_view body);

/// The ResetTypes that an ActionInfo allows. None: it does not list them.
std::optional<std::vector<std::string>> read_action_info(std::string_view body);

/// Where a chassis may report its watts.
struct Chassis {
  std::vector<std::string> meters;  ///< the paths that it links to, then the usual ones
  bool links_a_meter = false;
};
Chassis read_chassis(const std::string& path, std::string_view body);

/// Reads the watts from a chassis' EnvironmentMetrics or old Power resource. None: no valid value.
std::optional<actors::Milliwatts> read_reading(std::string_view body);

/// Chooses `On`, unless the BMC says that it does not support it. Then chooses the power button,
/// but only if the host is off, because the button shuts a running host down. Errors: refused.
reactor::Result<Request> choose(const System& system);

/// Returns the JSON body of the Reset request, such as {"ResetType":"On"}.
std::string reset_body(Request request);

/// Returns the error text for a refused request, such as "HTTP status 400: ResourceInUse: ...".
std::string explain(int status, std::string_view body);

/// True if this error body says that the BMC has no free session.
bool is_session_limit(std::string_view body);

/// The path of a link. If the link is a complete URL, its host is ignored, so that nemuri only
/// talks to the BMC in conf.yaml. Empty: there is no path.
std::string path_of(std::string_view link);

}  // namespace drivers::power::redfish
