// Computes the pause before a retry. It is `first` after the first failure, and doubles with each
// further failure, up to `longest`.
#pragma once

#include <algorithm>

#include "reactor/time.h"

namespace actors {

/// Returns the pause. `before`: number of earlier failures, 0 or more. More than 16 count as 16.
constexpr reactor::Duration doubled(reactor::Duration first, std::int64_t before,
                                    reactor::Duration longest) {
  constexpr std::int64_t kMax = 16;  // limits the shift, so that the product cannot overflow
  return std::min(first * (std::int64_t{1} << std::clamp(before, std::int64_t{0}, kMax)), longest);
}

}  // namespace actors
