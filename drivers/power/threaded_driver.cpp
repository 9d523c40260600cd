#include "drivers/power/threaded_driver.h"

#include <system_error>

namespace drivers::power {

void sleep_for(reactor::Duration time, const Stop& stop) {
  std::mutex mutex;
  std::unique_lock lock{mutex};
  std::condition_variable_any stopped;
  stopped.wait_for(lock, stop, time, [] { return false; });
}

void ThreadCall::run(std::function<void(const Stop&)> function, reactor::Work done) {
  INVARIANT(!done_);
  done_ = std::move(done);
  auto* ended = new uv_async_t{};
  const auto end = [](uv_async_t* handle) { static_cast<ThreadCall*>(handle->data)->end(); };
  INVARIANT(uv_async_init(loop_.uv(), ended, end) == 0);
  ended->data = this;
  ended_.reset(ended);
  {
    const std::lock_guard lock{mutex_};
    next_ = std::move(function);
  }
  if (thread_.joinable()) return changed_.notify_one();
  try {
    thread_ = std::jthread{[this](const Stop& stop) { serve(stop); }};
  } catch (const std::system_error&) {
    uv_async_send(ended);
  }
}

void ThreadCall::serve(const Stop& stop) {
  std::unique_lock lock{mutex_};
  while (changed_.wait(lock, stop, [this] { return next_ != nullptr; })) {
    std::exchange(next_, nullptr)(stop);
    uv_async_send(ended_.get());
  }
}

void ThreadCall::end() {
  if (!keeps_) thread_ = {};  // joins it
  {
    const std::lock_guard lock{mutex_};  // waits until the thread is done with ended_
    ended_.reset();
  }
  std::exchange(done_, nullptr)();
}

}  // namespace drivers::power
