#pragma once

#include <chrono>

#include "reactor/time.h"

namespace tools {

inline constexpr reactor::Duration kMinute{60'000};

/// The time since 1970, for output and for times in files. It can jump, so timers do not use it.
inline reactor::Duration wall_clock() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return std::chrono::duration_cast<reactor::Duration>(now);
}

/// When the current minute or hour began, since 1970.
inline reactor::Duration start_of(reactor::Duration period) {
  return wall_clock() / period * period;
}

}  // namespace tools
