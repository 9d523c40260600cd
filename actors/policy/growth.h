// How much the CPU load of the pool is likely to grow while a host boots. Pure.
#pragma once

#include <vector>

#include "actors/base/fields.h"
#include "actors/base/units.h"

namespace actors {

class Growth {
 public:
  /// Call this once or twice a minute. `within`: the time that a boot takes.
  void observe(reactor::Instant now, Mcores load, reactor::Duration within);
  /// The growth that two different hours of the last day have seen. So a single jump is ignored.
  /// The load is not expected to grow beyond the highest of that day.
  Mcores likely() const;

  static void fields(auto& archive, auto& self) {
    archive("recent", self.recent_)("hours", self.hours_);
  }

 private:
  struct Point {
    reactor::Instant at{};
    Mcores cpu;
    Mcores highest{};  ///< only in `hours_`: the highest load
    static void fields(auto& archive, auto& self) {
      archive("at", self.at)("cpu", self.cpu)("highest", self.highest);
    }
  };

  std::vector<Point> recent_;  ///< the loads within the time of one boot
  std::vector<Point> hours_;   ///< the largest growth in each hour of the last day
};

}  // namespace actors
