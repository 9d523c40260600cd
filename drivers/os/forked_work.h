// Runs long work on a frozen copy of this process's memory, as Redis does for its snapshots.
#pragma once

#include <sys/types.h>

#include <functional>
#include <string>

#include "reactor/result.h"
#include "reactor/thread_pool.h"

namespace drivers::os {

class ForkedWork {
 public:
  using Done = std::function<void(const reactor::Result<std::string>&)>;

  explicit ForkedWork(reactor::Scheduler& loop) : waiter_(loop, 1, 1) {}
  /// Kills work that still runs.
  ~ForkedWork();
  ForkedWork(const ForkedWork&) = delete;
  ForkedWork& operator=(const ForkedWork&) = delete;

  /// Calls `work` in a child process. That has no other threads and no open files, so `work` must
  /// only compute. `done` gets the result on the loop. Errors: refused (the child has died, or has
  /// taken over a minute). False: nothing runs, because earlier work still does, or fork() failed.
  bool start(const std::function<std::string()>& work, const Done& done);

 private:
  pid_t child_ = 0;  ///< 0: no work runs
  reactor::ThreadPool waiter_;
};

}  // namespace drivers::os
