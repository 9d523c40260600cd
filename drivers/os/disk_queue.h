// Runs the controller's writes of files on one thread, in their order.
//
// A busy disk can block fsync(), and even write() or rename(), for many seconds. The loop would
// then not renew the lease. So the loop never writes a file while the controller may hold the
// lease. Source: design.md §5.
#pragma once

#include <functional>
#include <map>
#include <string>

#include "reactor/result.h"
#include "reactor/thread_pool.h"

namespace drivers::os {

class DiskQueue {
 public:
  /// Runs on the thread, so it must own all that it uses.
  using Job = std::function<reactor::Result<reactor::Unit>()>;
  using Done = std::function<void(const reactor::Result<reactor::Unit>&)>;

  static constexpr std::size_t kMaxJobs = 10'000;

  explicit DiskQueue(reactor::Scheduler& loop) : loop_(loop), thread_(loop, 1, kMaxJobs + 1) {}
  /// Finishes all jobs. The loop must not run afterwards, because it would call their `done`.
  ~DiskQueue() { wait(); }
  DiskQueue(const DiskQueue&) = delete;
  DiskQueue& operator=(const DiskQueue&) = delete;

  /// `done` runs once, on the loop, never from inside this call. Errors: those of the job; busy (it
  /// did not run, because kMaxJobs are waiting).
  void run(Job job, Done done);
  /// Like run(), but logs an error, unless the last job for the same `what` had the same one.
  /// `what` names the data for people, such as "the energy of the last minutes".
  void save(const std::string& what, Job job);
  /// Calls `done` on the loop when all earlier jobs have ended, or at once if the queue is full.
  void then(std::function<void()> done);
  /// Blocks until all jobs have ended.
  void wait();

 private:
  reactor::Scheduler& loop_;
  std::size_t jobs_ = 0;                            ///< whose `done` has not run yet
  std::map<std::string, std::string> last_errors_;  ///< by the `what` of save()
  reactor::ThreadPool thread_;
};

}  // namespace drivers::os
