// How much memory one guest has needed in the last eight days. Pure. Source: design.md §13.
#pragma once

#include <string>

#include "actors/base/units.h"

namespace actors {

class NeedHistory {
 public:
  /// Half hours are numbered from 1970, in local time. `size`: the VM's maximum. A `need` of 0
  /// was not measured.
  void add(std::int64_t half_hour, Kib need, Kib size);
  /// The recent peak, or what the guest needed around the next hour on earlier days.
  Kib expected() const;
  /// True if a need was measured in the last hours.
  bool is_recent() const;
  /// False if a history that was read from outside would make the calculations overflow.
  bool is_valid() const;

  static void fields(auto& archive, auto& self) {
    archive("half_hour", self.half_hour_)("size_kib", self.size_)("peaks", self.peaks_);
  }

 private:
  Kib peak(std::int64_t from_ago, std::int64_t to_ago) const;

  std::int64_t half_hour_ = 0;
  Kib size_;
  std::string peaks_;  ///< a character for each half hour up to `half_hour_`: the share of `size_`
};

}  // namespace actors
