// The average CPU of a host or a VM over the last seconds, on the host's own clock. Each sample is
// weighted by its duration. Source: design.md §1 "Windows".
#pragma once

#include <optional>
#include <vector>

#include "actors/ports/fields.h"

namespace actors {

class Window {
 public:
  /// Adds a sample of length `dt` that ends at `t`. `t` must not go backwards. Drops the samples
  /// that ended `span` or more before `t`.
  void add(reactor::Duration t, reactor::Duration dt, Mcores cpu, reactor::Duration span);

  /// Drops all samples.
  void restart() { *this = {}; }

  /// The average CPU. None: the samples cover less than `cover_pct` per cent of `span`.
  std::optional<Mcores> average(reactor::Duration span, std::int64_t cover_pct) const;

  /// The average of all samples, however few. None: there are no samples.
  std::optional<Mcores> mean() const {
    return covered_ms_ > 0 ? std::optional{Mcores{mcore_ms_ / covered_ms_}} : std::nullopt;
  }
  reactor::Duration covered() const { return reactor::Duration{covered_ms_}; }
  /// The average CPU if this window's CPU time is spread over `time`. Never more than mean(). Gives
  /// a VM's share in the average of its host.
  Mcores share_of(reactor::Duration time) const;

  static void fields(auto& archive, auto& self) {
    archive("slots", self.slots_)("covered_ms", self.covered_ms_)("mcore_ms", self.mcore_ms_);
  }

 private:
  struct Slot {
    reactor::Duration t, dt;
    Mcores cpu;
    static void fields(auto& archive, auto& self) {
      archive("t", self.t)("dt", self.dt)("cpu", self.cpu);
    }
  };

  std::vector<Slot> slots_;      ///< oldest first; ten or so
  std::int64_t covered_ms_ = 0;  ///< sum of dt
  std::int64_t mcore_ms_ = 0;    ///< sum of cpu * dt
};

}  // namespace actors
