#include "reactor/thread_pool.h"

#include <system_error>

namespace reactor {

ThreadPool::ThreadPool(Scheduler& loop, std::size_t threads, std::size_t max_waiting)
    : loop_(loop), max_threads_(threads), max_waiting_(max_waiting) {
  threads_.emplace_back([this] { serve(); });
}

ThreadPool::~ThreadPool() {
  {
    const std::lock_guard lock{mutex_};
    ending_ = true;
    waiting_.clear();
  }
  changed_.notify_all();
  for (std::thread& thread : threads_)
    thread.join();
}

bool ThreadPool::enqueue(Call call) {
  {
    const std::lock_guard lock{mutex_};
    // Idle threads add to the limit, because they may not have taken their calls yet.
    if (ending_ || waiting_.size() + at_work_ >= max_waiting_ + max_threads_) return false;
    waiting_.push_back(std::move(call));
    if (threads_.size() < std::min(waiting_.size() + at_work_, max_threads_)) add_thread();
  }
  changed_.notify_one();
  return true;
}

// If the system allows no more threads, the call waits for a busy one.
void ThreadPool::add_thread() {
  try {
    threads_.emplace_back([this] { serve(); });
  } catch (const std::system_error&) {
    return;
  }
}

// A thread counts as free before its result is posted, so that `done` can submit the next call.
void ThreadPool::serve() {
  std::unique_lock lock{mutex_};
  for (;;) {
    changed_.wait(lock, [this] { return ending_ || !waiting_.empty(); });
    if (waiting_.empty()) return;
    Call call = std::move(waiting_.front());
    waiting_.pop_front();
    ++at_work_;
    lock.unlock();
    Work finish = call();
    call = nullptr;  // destroys the call's captures outside the lock
    lock.lock();
    --at_work_;
    loop_.post(std::move(finish));
  }
}

}  // namespace reactor
