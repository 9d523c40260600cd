// First Fit: each VM goes to the first host that has room for it. Pure.
//
// The baseline `ideal` uses it to count the hosts needed if moves take no time (paper
// §IV-C).
#pragma once

#include <cstdint>
#include <optional>
#include <vector>

namespace experiments {

struct Room {
  std::int64_t cpu = 0, memory = 0;
};

class FirstFit {
 public:
  /// `places`: the free CPU and memory of each host, in order. There must be at least one.
  explicit FirstFit(const std::vector<Room>& places);

  /// Returns the first host with enough room, and subtracts `need` there. None: no host has room.
  std::optional<std::size_t> put(const Room& need);

 private:
  std::optional<std::size_t> find(std::size_t node, const Room& need) const;
  void update(std::size_t node);

  std::size_t leaves_ = 1;  ///< a power of two
  /// A binary tree. Node n has the largest CPU and the largest memory below it. Its children are 2n
  /// and 2n + 1.
  std::vector<Room> most_;
};

}  // namespace experiments
