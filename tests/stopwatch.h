// Time as this process had it: what a busy machine takes away does not count. So a test can say
// that something is quick.
#pragma once

#include <atomic>
#include <chrono>
#include <ctime>
#include <thread>

class Stopwatch {
 public:
  std::chrono::milliseconds had() const { return std::chrono::milliseconds{beats_}; }

 private:
  std::atomic<int> beats_ = 0;
  std::jthread counts_{[this](const std::stop_token& stop) {
    for (; !stop.stop_requested(); ++beats_)
      std::this_thread::sleep_for(std::chrono::milliseconds{1});
  }};
};

/// Returns the CPU time that `work` takes in this thread. Compare it only with another such time.
std::chrono::nanoseconds cpu_time_of(const auto& work) {
  const auto used = [] {
    timespec time{};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &time);
    return std::chrono::seconds{time.tv_sec} + std::chrono::nanoseconds{time.tv_nsec};
  };
  const auto before = used();
  work();
  return used() - before;
}
