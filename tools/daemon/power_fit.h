// Fits a straight line to a host's meter readings, to estimate its power at any load.
#pragma once

#include <optional>

#include "actors/ports/energy.h"
#include "actors/ports/power_model.h"

namespace tools::daemon {

/// A host's fitted power without load (`idle`) and at full load (`full`). Power is in watts.
struct PowerLine {
  double idle = 0, full = 0;
  double error = 0;              ///< RMS distance of the measured minutes from the line
  std::optional<double> asleep;  ///< none: it was never measured asleep for a minute
  std::int64_t minutes = 0;
};

class PowerFit {
 public:
  /// Uses only minutes in which the meter answered, and the host was awake or asleep all the time.
  void add(const actors::ports::Joules& minute);

  /// Returns the fitted line. None: too few minutes, or the load was always nearly the same.
  std::optional<PowerLine> line() const;
  /// Returns `assumed`, corrected by the measured minutes. Works even if line() has no result.
  actors::ports::PowerModel model(actors::ports::PowerModel assumed) const;
  std::int64_t minutes() const { return static_cast<std::int64_t>(awake_); }

 private:
  double awake_ = 0, load_ = 0, load2_ = 0, power_ = 0, power2_ = 0, both_ = 0;  ///< sums
  double asleep_ = 0, asleep_power_ = 0;
  double last_idle_ = 0;  ///< the estimated idle power when the host last slept
};

}  // namespace tools::daemon
