// Does independent work on several threads.
#pragma once

#include <atomic>
#include <functional>
#include <thread>
#include <vector>

namespace tools::sim {

/// Calls `work(i)` for each i below `count`, at most `at_once` at a time, and waits for all.
template <class Result>
std::vector<Result> in_order(std::size_t count, int at_once,
                             const std::function<Result(std::size_t)>& work) {
  std::vector<Result> results(count);
  std::atomic<std::size_t> next{0};
  const auto worker = [&] {
    for (std::size_t i = next++; i < count; i = next++)
      results[i] = work(i);
  };
  std::vector<std::jthread> threads;
  threads.reserve(static_cast<std::size_t>(at_once));
  for (int i = 0; i < at_once; ++i)
    threads.emplace_back(worker);
  threads.clear();  // joins them
  return results;
}

}  // namespace tools::sim
