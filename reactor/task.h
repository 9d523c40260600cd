// A coroutine that its owner polls. It waits by `while (!ready) co_await kNextPoll;`, so nothing
// calls back into it. Destroying a task cancels it, and destroys its local variables.
#pragma once

#include <coroutine>
#include <exception>
#include <optional>
#include <utility>

namespace reactor {

inline constexpr std::suspend_always kNextPoll;

/// What all tasks have, whatever they return.
struct TaskFrame {
  std::coroutine_handle<> handle;
  TaskFrame* awaited = nullptr;

  /// Runs until the task waits. True: it has ended.
  bool poll() {
    while (!handle.done() && (awaited == nullptr || awaited->poll())) {
      awaited = nullptr;
      handle.resume();
      if (awaited == nullptr) break;
    }
    return handle.done();
  }
};

template <class T>
class [[nodiscard]] Task {
 public:
  struct Promise : TaskFrame {
    Promise() = default;  // otherwise the compiler would fill it with the task's arguments
    Task get_return_object() {
      handle = std::coroutine_handle<Promise>::from_promise(*this);
      return Task{*this};
    }
    std::suspend_always initial_suspend() noexcept { return {}; }
    std::suspend_always final_suspend() noexcept { return {}; }
    void return_value(T result) { value.emplace(std::move(result)); }
    void unhandled_exception() { std::terminate(); }
    std::optional<T> value;
  };
  using promise_type = Promise;

  Task(Task&& other) noexcept : frame_(std::exchange(other.frame_, nullptr)) {}
  ~Task() {
    if (frame_ != nullptr) frame_->handle.destroy();
  }

  bool poll() { return frame_->poll(); }

  // For co_await in another task.
  bool await_ready() const { return false; }
  template <class Outer>
  void await_suspend(std::coroutine_handle<Outer> outer) {
    outer.promise().awaited = frame_;
  }
  T await_resume() { return *std::move(frame_->value); }

 private:
  explicit Task(Promise& frame) : frame_(&frame) {}
  Promise* frame_;
};

}  // namespace reactor
