// Writes WS-Management requests for Intel AMT, and reads the answers. Pure.
//
// Each firmware has its own namespace prefixes, so only the local names of elements count. Sources:
// DSP0226 (WS-Management), DSP1027 (power states), recorded answers of AMT 11.8; docs/power.md.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "actors/ports/host_wake.h"
#include "reactor/result.h"

namespace drivers::power::wsman {

/// nemuri requests only the PowerState "on". With others, a sleeping host would lose its memory.
enum class AskedState { on = 2 };

/// Writes a RequestPowerStateChange for CIM_PowerManagementService. `id` can be any number; the
/// answer repeats it.
std::string request_power_state_change(AskedState state, std::int64_t id);

/// Writes a Get request for CIM_AssociatedPowerManagementService.
std::string get_power_state(std::int64_t id);

/// The result of a RequestPowerStateChange. Errors: busy (a ReturnValue that may pass), refused
/// (another one than 0 and 4096, or a fault), malformed.
reactor::Result<reactor::Unit> read_power_state_change(std::string_view text);

/// The state of the host. S4 (7, hibernated) counts as off: its memory is on disk. Errors: refused
/// (a fault), malformed (no state, or a temporary one, such as 5, power cycle).
reactor::Result<actors::ports::Power> read_power_state(std::string_view text);

}  // namespace drivers::power::wsman
