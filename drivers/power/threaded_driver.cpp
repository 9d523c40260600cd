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

// The call owns itself. Its open libuv handle keeps the loop's destructor waiting.
void run_in_background(reactor::Loop& loop, std::function<void(const Stop&)> function) {
  auto* call = new ThreadCall{loop};
  call->run(std::move(function), [call] { delete call; });
}

BlockingChild::BlockingChild(reactor::Loop& loop) : children_(loop) {
  auto* asked = new uv_async_t{};
  const auto start = [](uv_async_t* handle) { static_cast<BlockingChild*>(handle->data)->start(); };
  INVARIANT(uv_async_init(loop.uv(), asked, start) == 0);
  asked->data = this;
  asked_.reset(asked);
}

os::ChildResult BlockingChild::run(const os::Command& command, const Stop& stop) {
  std::unique_lock lock{mutex_};
  command_ = command;
  uv_async_send(asked_.get());
  ended_.wait(lock, stop, [this] { return result_.has_value(); });
  return std::exchange(result_, std::nullopt).value_or(os::ChildResult{});
}

void BlockingChild::start() {
  const std::lock_guard lock{mutex_};
  if (!command_) return;
  children_.run(*std::exchange(command_, std::nullopt), [this](os::ChildResult result) {
    const std::lock_guard ending{mutex_};
    result_ = std::move(result);
    ended_.notify_one();
  });
}

}  // namespace drivers::power
