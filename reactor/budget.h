// Limits the time that a server spends on its clients: 10 % of the loop's time, and about 100 ms
// without a pause.
#pragma once

#include <uv.h>

#include <algorithm>

#include "reactor/time.h"

namespace reactor {

class Budget {
 public:
  /// Time until the server may work again.
  Duration pause() const { return std::max(std::chrono::ceil<Duration>(paid_at_ - now()), {}); }
  template <class Work>
  void charge(Work work) {
    const Ns began = now();
    work();
    paid_at_ = std::max(paid_at_, began - kShare * kAtOnce) + kShare * (now() - began);
  }

 private:
  using Ns = std::chrono::nanoseconds;
  static constexpr int kShare = 10;
  static constexpr Duration kAtOnce{100};
  static Ns now() { return Ns{uv_hrtime()}; }

  Ns paid_at_{};
};

}  // namespace reactor
