// A private Redis with a copy of the pool's data, for the time when the pool's own Redis is down.
//
// It only reads the state folder, and takes no lock there. So a controller can start meanwhile.
#pragma once

#include <sys/types.h>

#include <memory>
#include <string>

#include "reactor/fd.h"

namespace tools::cli {

class RedisCopy {
 public:
  /// Blocks until the server has loaded the data. Forks, so call it before any thread starts.
  /// Errors: refused (there are no data, no room for the copy, or Redis cannot load them).
  static reactor::Result<std::unique_ptr<RedisCopy>> start(const std::string& state_dir);
  /// Ends the server and deletes the copy. This also happens if our process is killed.
  ~RedisCopy();
  RedisCopy(const RedisCopy&) = delete;
  RedisCopy& operator=(const RedisCopy&) = delete;

  /// The server's unix socket. It needs no password.
  const std::string& socket() const { return socket_; }

 private:
  RedisCopy(pid_t script, reactor::Fd line) : script_(script), line_(std::move(line)) {}

  pid_t script_;
  reactor::Fd line_;  ///< the script's input and output; the script cleans up when it closes
  std::string socket_;
};

}  // namespace tools::cli
