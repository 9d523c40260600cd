// Wakes hosts out-of-band (AMT, IPMI, Redfish, WOL, a command), and reads their power state.
// It can also cut the power of a host that hangs.
//
// This port cannot suspend a host. That is a command to the host's agent
// (actors/ports/agent_commands.h), which checks its VMs once more. In every implementation
// (drivers/, drivers/sim/), a call returns at once. Its `done` runs exactly once, on the loop,
// never from inside the call.
#pragma once

#include "actors/base/fields.h"
#include "actors/ports/done.h"

namespace actors::ports {

using namespace std::string_view_literals;

enum class Power { on, asleep, off };  ///< ACPI S0, S3, S5; CIM PowerState 2, 4, 8 in AMT
constexpr auto names(Power) {
  return std::array{"on"sv, "asleep"sv, "off"sv};
}

/// Says which device answers when nemuri reads a host's power state.
struct BmcIdentity {
  std::string address;      ///< changes when conf.yaml names another device; has no secret
  std::string uuid{};       ///< of the server, as the BMC reports it; empty: it reports none
  bool cuts_power = false;  ///< power_off() works, and goes to this device
  static void fields(auto& archive, auto& self) {
    archive("address", self.address)("uuid", self.uuid)("cuts_power", self.cuts_power);
  }
};

class HostWake {
 public:
  virtual ~HostWake() = default;

  /// Asks a host to wake; harmless if it is awake. `method` indexes the host's `wake` list.
  /// A too large index selects the last one. Success means that the request was sent, not that the
  /// host is awake: WOL has no reply. Errors: refused, unreachable, outcome_unknown.
  virtual void wake(const HostId& host, int method, Done<reactor::Unit> done) = 0;

  /// Cuts the host's power at once, so its VMs end. Only a later read() shows whether that has
  /// worked. The request goes to the device that read() asks, because only that one is checked.
  /// Errors: refused (also if that device cannot cut power), unreachable, outcome_unknown.
  virtual void power_off(const HostId& host, Done<reactor::Unit> done) = 0;

  /// Reads the power state. Only the agent's info proves that a host is awake; `on` does not.
  /// Errors: refused (no method of this host can read it), unreachable, malformed.
  virtual void read(const HostId& host, Done<Power> done) = 0;

  /// Asks the device that read() asks who it is. Errors: as read().
  virtual void identify(const HostId& host, Done<BmcIdentity> done) = 0;
};

}  // namespace actors::ports
