// How much the CPU load of the pool is likely to grow while a host boots. Pure.
#pragma once

#include <vector>

#include "actors/ports/fields.h"
#include "actors/ports/units.h"

namespace actors {

class Growth {
 public:
  static constexpr reactor::Duration kEvery{10'000};

  /// Call this about every `kEvery`. `within`: the time that a boot takes.
  void observe(reactor::Instant now, Mcores load, reactor::Duration within);
  /// The growth that three different hours of the last day have seen. So a single jump is ignored.
  Mcores likely() const;

  static void fields(auto& archive, auto& self) {
    archive("recent", self.recent_)("hours", self.hours_);
  }

 private:
  struct Point {
    reactor::Instant at{};
    Mcores cpu;
    static void fields(auto& archive, auto& self) { archive("at", self.at)("cpu", self.cpu); }
  };

  std::vector<Point> recent_;  ///< the loads within the time of one boot
  std::vector<Point> hours_;   ///< the largest growth in each hour of the last day
};

}  // namespace actors
