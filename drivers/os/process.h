// A process that may outlive nemuri. It is started here, or taken over from an earlier run.
//
// In both cases its end is reported once. A signal never reaches a wrong process. For a child we
// use its PID, which is not reused before we reap the child. For an adopted process we use a pidfd.
#pragma once

#include <sys/types.h>

#include <array>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "reactor/loop.h"
#include "reactor/result.h"

namespace drivers::os {

class Process {
 public:
  using Ended = std::function<void(const std::string& how)>;

  Process(reactor::Loop& loop, Ended ended);
  /// Does not end the process.
  ~Process();
  Process(const Process&) = delete;
  Process& operator=(const Process&) = delete;

  /// Starts a program in its own session, so that our Ctrl-C does not reach it. Its output goes to
  /// `output`, and `kept` becomes its descriptor 3. Errors: refused.
  reactor::Result<reactor::Unit> spawn(const std::vector<std::string>& argv, int output, int kept);

  /// Takes over a running process if `is_it(pid)` is true. It opens the pidfd before this check, so
  /// that the PID cannot be reused in between. Errors: refused.
  reactor::Result<reactor::Unit> adopt(pid_t pid, const std::function<bool(pid_t)>& is_it);

  bool running() const { return held_ != nullptr; }
  pid_t pid() const;  ///< 0 if no process runs
  void signal(int signum) const;

 private:
  struct Held;
  /// Returns the result of uv_spawn(). `descriptors` become the program's 1, 2 and 3.
  int start(const std::vector<std::string>& argv, const std::array<int, 3>& descriptors);
  void end(const std::string& how);

  reactor::Loop& loop_;
  Ended ended_;
  Held* held_ = nullptr;  ///< lives until libuv has closed its handle
};

/// `program`: a path, or a name in PATH.
bool can_run(const std::string& program);

}  // namespace drivers::os
