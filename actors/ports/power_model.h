// An estimate of a host's power from its state and its CPU load. Pure.
#pragma once

#include <compare>
#include <cstdint>
#include <vector>

namespace actors::ports {

/// In milliwatts. The defaults are the paper's Dell Optiplex 960.
struct PowerModel {
  /// Power at equal steps of CPU load from 0 to 100 %; at least two values. Loads between them are
  /// interpolated. The paper's Table II and footnote 1 give 53 W + (100 W - 53 W) * load.
  std::vector<std::int64_t> awake{53'000, 100'000};
  std::int64_t asleep = 7'000;  ///< power of a sleeping host; Table III
  /// While the host falls asleep or wakes. §II-B: a suspend of 5 s and a migration (0.08 Wh, §II-A)
  /// use 0.15 Wh together. That leaves 50 W for the suspend, about the power of an idle host.
  std::int64_t transition = 53'000;
  std::int64_t off = 10'000;  ///< power of a server that is off, with its BMC
};

/// What a policy knows of a host's power, in milliwatts. Between `idle` and `full` it is linear.
struct Watts {
  std::int64_t idle = 100'000, full = 250'000;
  std::int64_t asleep = 5'000, off = 10'000;

  static Watts of(const PowerModel& model) {
    return {model.awake.front(), model.awake.back(), model.asleep, model.off};
  }
  PowerModel model() const { return {{idle, full}, asleep, idle, off}; }
  friend auto operator<=>(const Watts&, const Watts&) = default;
  static void fields(auto& archive, auto& self) {
    archive("idle", self.idle)("full", self.full)("asleep", self.asleep)("off", self.off);
  }
};

/// A booting server uses this share of its idle power. Source: Batsim's figures for a server of
/// Grid'5000, which also give `off`.
inline constexpr std::int64_t kBootPowerPct = 130;

/// Milliwatts of an awake host that uses `used` of `capacity` (above 0), both in the same unit. A
/// host can have more cores than its capacity says, so `used` may exceed `capacity`. We then
/// extrapolate from the last two points of the model. The paper also computes watts for loads of
/// 140 % (footnote 1, Figure 6).
std::int64_t awake_power(const PowerModel& model, std::int64_t used, std::int64_t capacity);

}  // namespace actors::ports
