// Random numbers from a seed. They are the same with every compiler and on every machine, which the
// distributions of std do not promise. Integers only.
//
// Use one branch() for each purpose. Then drawing more numbers from one branch does not change the
// others. Generator: xoshiro256**, seeded by splitmix64 (Blackman, Vigna,
// "Scrambled linear pseudorandom number generators", 2018).
#pragma once

#include <array>
#include <cstdint>
#include <vector>

#include "reactor/invariant.h"
#include "reactor/time.h"

namespace reactor {

class Random {
 public:
  explicit Random(std::uint64_t seed);

  /// 64 random bits.
  std::uint64_t bits();
  /// A number from `low` to `high`, both included. All are equally likely.
  std::int64_t between(std::int64_t low, std::int64_t high);
  Duration between(Duration low, Duration high) {
    return Duration{between(low.count(), high.count())};
  }
  /// True `per_mille` times in a thousand; 0 and less: never, 1000 and more: always.
  bool chance(std::int64_t per_mille) { return between(0, 999) < per_mille; }
  /// Time until the next random event, if events are `mean` apart on average (exponential
  /// distribution, at most 44 times the mean). `mean` up to 10^12 ms.
  Duration waiting(Duration mean);
  template <class T>
  const T& pick(const std::vector<T>& from) {
    INVARIANT(!from.empty());
    return from[static_cast<std::size_t>(between(0, static_cast<std::int64_t>(from.size()) - 1))];
  }
  /// An independent generator for part number `part`. Does not change this one.
  Random branch(std::uint64_t part) const;

 private:
  std::array<std::uint64_t, 4> state_{};
};

}  // namespace reactor
