// What a host has written to its swap, and how much of its budget is left. Pure. Source: swap.md.
#pragma once

#include <optional>

#include "actors/base/units.h"
#include "reactor/time.h"

namespace actors {

/// The budget is a token bucket: it holds the writes of one day, and fills again within a day.
class SwapWrites {
 public:
  /// Takes the host's counter, which begins again with each boot. `budget`: for a day.
  void count(reactor::Instant now, Kib counter, bool is_new_boot, Kib budget);
  /// How much the host may write now.
  Kib left(reactor::Instant now, Kib budget) const;
  /// Over all boots.
  Kib total() const { return total_; }
  /// The value for which count() would change nothing. None: it was never called.
  std::optional<Kib> counter() const { return counter_; }
  /// Converts its times to another clock.
  void shift(reactor::Duration by) { full_at_ += by; }

  static void fields(auto& archive, auto& self) {
    archive("counter_kib", self.counter_)("total_kib", self.total_)("full_at", self.full_at_);
  }

 private:
  std::optional<Kib> counter_;
  Kib total_;
  reactor::Instant full_at_{};  ///< when the bucket is full again
};

}  // namespace actors
