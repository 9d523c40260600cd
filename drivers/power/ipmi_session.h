// One session with one BMC. IPMI 2.0 over LAN (RMCP+), cipher suite 3.
//
// The caller must destroy the session after an error, and needs its own time limit. Otherwise
// libOpenIPMI would log in again every ten seconds, until the BMC locks the account.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "drivers/power/ipmi_library.h"
#include "reactor/result.h"
#include "reactor/timer.h"

namespace drivers::power {

struct IpmiTarget {
  std::string address;  ///< IPv4 or IPv6. No name, because looking it up would block the loop
  std::int64_t port = 623;
  std::string user, password;  ///< at most kLongestIpmiUser and kLongestIpmiPassword bytes
};
inline constexpr std::size_t kLongestIpmiUser = 16, kLongestIpmiPassword = 20;

/// The only requests that nemuri sends to a BMC. None of them can switch off or reset a host.
enum class IpmiRequest {
  power_up,          ///< Chassis Control, 1 (IPMI 2.0 §28.3)
  chassis_status,    ///< §28.2: the first byte's lowest bit is set when the power is on
  acpi_power_state,  ///< Get ACPI Power State, §20.7; many BMCs do not know it
  power_reading,     ///< Get Power Reading of DCMI 1.5, §6.6.1
};

struct IpmiReply {
  std::uint8_t code = 0;  ///< completion code, §5.2; 0: done
  std::vector<std::uint8_t> data;
};

/// Translates libOpenIPMI's error after a login, and says what to do. Errors: refused, unreachable.
/// Source: OpenIPMI/ipmi_err.h; IPMI 2.0 §13.24.
reactor::Error login_error(int error);

class IpmiSession {
 public:
  using Opened = std::function<void(reactor::Result<reactor::Unit>)>;
  using Replied = std::function<void(reactor::Result<IpmiReply>)>;

  /// Answers come later, on the loop, never from inside a call.
  IpmiSession(reactor::Loop& loop, IpmiLibrary& library);
  /// Closes the session. No answer follows. You may call this from inside an answer.
  ~IpmiSession();
  IpmiSession(const IpmiSession&) = delete;
  IpmiSession& operator=(const IpmiSession&) = delete;

  /// Call this once. Errors: refused (login), unreachable (no answer, or no free session).
  void open(const IpmiTarget& target, Opened opened);
  /// Needs an open session, and allows one request at a time. Error: unreachable. A power_up may
  /// have worked even then.
  void ask(IpmiRequest request, Replied replied);

 private:
  struct Link;

  void changed(int error, bool up);
  void say(std::function<void()> what);

  IpmiLibrary& library_;
  Link* link_ = nullptr;  ///< lives until the library has released it
  Opened opened_;
  Replied replied_;
  std::function<void()> said_;
  reactor::Timer say_;
};

}  // namespace drivers::power
