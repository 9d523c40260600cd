// The connection to the host's own libvirt, which the agent's threads share.
//
// The first call opens it. After it broke, the next call connects again. If connecting fails, calls
// fail at once during a pause (0.5 s, doubling up to 10 s). There are no keepalives: they would
// need an event loop, and the connection is a unix socket.
#pragma once

#include <libvirt/libvirt.h>

#include <chrono>
#include <mutex>
#include <string>

#include "drivers/libvirt_objects.h"
#include "reactor/result.h"

namespace tools::agent {

/// Any thread may call this class.
class SharedConnection {
 public:
  using Reference = drivers::Owned<virConnect>;

  explicit SharedConnection(std::string uri) : uri_(std::move(uri)) {}

  /// Returns a new reference to the connection, and opens it if needed. Errors: unreachable.
  reactor::Result<Reference> get();

  /// Makes the next get() open a new connection, unless `used` was replaced already. Calls that
  /// still have a reference to `used` continue.
  void retire(virConnectPtr used);

  /// Returns the error for a call of this thread that has just failed, and retires the connection
  /// if it is dead. `tried` names the action, such as "listing the domains".
  reactor::Error failed(const std::string& tried);

 private:
  static constexpr std::chrono::milliseconds kFirstPause{500}, kMaxPause{10'000};

  reactor::Result<Reference> open();

  const std::string uri_;
  std::mutex mutex_;  ///< protects all members below
  Reference connection_{nullptr, virConnectClose};
  std::chrono::steady_clock::time_point next_try_{};
  std::chrono::milliseconds pause_ = kFirstPause;
};

}  // namespace tools::agent
