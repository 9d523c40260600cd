#include "drivers/os/disk_queue.h"

#include <future>
#include <utility>

#include "drivers/os/log.h"
#include "reactor/invariant.h"

namespace drivers::os {

using reactor::Result;
using reactor::Unit;

void DiskQueue::run(Job job, Done done) {
  if (jobs_ == kMaxJobs)
    return loop_.post([done = std::move(done)] {
      done(
          reactor::Error{reactor::Errc::busy, "the disk is too slow: too many writes wait for it"});
    });
  ++jobs_;
  const bool submitted =
      thread_.submit(std::move(job), [this, done = std::move(done)](const Result<Unit>& result) {
        --jobs_;
        done(result);
      });
  INVARIANT(submitted);
}

void DiskQueue::save(const std::string& what, Job job) {
  run(std::move(job), [this, what](const Result<Unit>& result) {
    const std::string error = result.ok() ? "" : result.error().detail;
    const bool is_new = std::exchange(last_errors_[what], error) != error;
    if (is_new && !result.ok()) log::error("{} cannot be saved: {}", what, error);
  });
}

void DiskQueue::then(std::function<void()> done) {
  run([] { return Unit{}; }, [done = std::move(done)](const auto&) { done(); });
}

// The thread has room for this one job beyond kMaxJobs.
void DiskQueue::wait() {
  std::promise<void> reached;
  const auto mark = [&reached] {
    reached.set_value();
    return Unit{};
  };
  const std::future<void> ended = reached.get_future();
  const bool submitted = thread_.submit(mark, [](Unit) {});
  INVARIANT(submitted);
  ended.wait();
}

}  // namespace drivers::os
