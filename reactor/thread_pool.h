// A bounded pool of threads for blocking calls. Their results are delivered on the loop.
//
// The number of threads and the number of waiting calls are limited. Pools share no threads, so a
// pool for control calls still answers while a pool for long calls is full.
// Source: design.md §3.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <deque>
#include <mutex>
#include <thread>
#include <utility>
#include <vector>

#include "reactor/scheduler.h"

namespace reactor {

class ThreadPool {
 public:
  /// Starts up to `threads` threads, when calls need them.
  ThreadPool(Scheduler& loop, std::size_t threads, std::size_t max_waiting);
  /// Waits for the work that has begun; work still waiting is dropped and its `done` never runs.
  ~ThreadPool();
  ThreadPool(const ThreadPool&) = delete;
  ThreadPool& operator=(const ThreadPool&) = delete;

  /// Runs `call` on a thread, then `done(result)` on the loop. Returns false if the pool is
  /// full; then neither runs.
  template <class Blocking, class Done>
  [[nodiscard]] bool submit(Blocking call, Done done) {
    return enqueue([call = std::move(call), done = std::move(done)]() mutable -> Work {
      return [done = std::move(done), result = call()]() mutable { done(std::move(result)); };
    });
  }

 private:
  using Call = std::function<Work()>;  ///< runs on a thread; its result runs on the loop

  bool enqueue(Call call);
  void add_thread();
  void serve();

  Scheduler& loop_;
  std::size_t max_threads_, max_waiting_;
  std::mutex mutex_;
  std::condition_variable changed_;
  std::deque<Call> waiting_;  ///< under mutex_
  std::size_t at_work_ = 0;   ///< busy threads; under mutex_
  bool ending_ = false;       ///< under mutex_
  std::vector<std::thread> threads_;
};

}  // namespace reactor
