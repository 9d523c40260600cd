// Looks up the address of a name without holding up the loop.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "reactor/loop.h"
#include "reactor/result.h"

namespace reactor {

// These look at the whole text, also beyond a NUL.
bool is_ipv4(std::string_view text);
bool is_ipv6(std::string_view text);
/// True for "10.0.0.1" and "::1", which need no looking up.
bool is_address(std::string_view host);

/// "10.0.0.1" or "::1". Empty: another family. (The libuv of Enterprise Linux 9 has no uv_ip_name.)
std::string ip_text(const sockaddr& address);

class Resolver {
 public:
  using Done = std::function<void(Result<std::string>)>;
  explicit Resolver(Loop& loop) : loop_(loop) {}
  /// Cancels a running look-up; its `done` never runs.
  ~Resolver();
  Resolver(const Resolver&) = delete;
  Resolver& operator=(const Resolver&) = delete;

  /// Looks up one name at a time. `done` runs once, on the loop, never from inside the call. If the
  /// name is malformed, the call returns an error and `done` never runs.
  Result<Unit> look_up(const std::string& name, Done done);
  bool busy() const { return request_ != nullptr; }

 private:
  struct Request;
  static void ended(uv_getaddrinfo_t* handle, int status, addrinfo* found);

  Loop& loop_;
  Request* request_ = nullptr;  ///< freed by its own callback
};

}  // namespace reactor
