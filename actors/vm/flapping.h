// Counts how often a VM moves back and forth: out because its host is overloaded, and back because
// it is idle or its host is emptied (`flapping` in conf.yaml).
//
// Pure. The paper has no such limit.
#pragma once

#include <vector>

#include "actors/settings.h"

namespace actors {

class Flapping {
 public:
  /// Records that the VM moved back, because it was idle or because its host was emptied.
  void came_back(reactor::Instant now, const FlappingSettings& settings);
  /// The VM left an overloaded host again although it flaps. Returns how often this happened
  /// before, within a day: 0 to 16.
  std::int64_t went_out(reactor::Instant now);
  bool too_often(reactor::Instant now, const FlappingSettings& settings) const;

  /// Updates whether the VM flaps. Returns true if this changed.
  bool update(reactor::Instant now, const FlappingSettings& settings);
  /// Whether the VM moves back and forth too often. Only update() updates this value.
  bool ping_pong() const { return ping_pong_; }
  /// How often the VM moved out although it flapped, within a day.
  std::int64_t times() const { return std::ssize(flaps_); }

  static void fields(auto& archive, auto& self) {
    archive("trips", self.trips_)("flaps", self.flaps_)("ping_pong", self.ping_pong_);
  }

 private:
  std::vector<reactor::Instant> trips_;  ///< returns within `window`, newest last
  std::vector<reactor::Instant> flaps_;  ///< moves out while flapping, within a day
  bool ping_pong_ = false;
};

}  // namespace actors
