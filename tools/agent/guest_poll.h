// Decides when the agent asks a guest's QEMU for its memory figures and its I/O.
//
// A question costs libvirtd and QEMU some milliseconds. But a guest needs CPU time to change these
// figures, and the agent reads that each second. So an idle guest is asked seldom, and its last
// report stays valid meanwhile. Pure. Source: design.md §5.
#pragma once

#include <array>

#include "actors/ports/memory.h"

namespace tools::agent {

class GuestPoll {
 public:
  /// libvirt or the agent has changed the domain, so the guest is asked for some seconds.
  void touch(reactor::Instant now) { watched_until_ = now + kSettles; }

  /// Call this each second. True: ask now. `cpu_us`: the domain's CPU time so far. `size`: its
  /// memory. `is_urgent`: the host shares its memory by balloons.
  bool step(reactor::Instant now, std::int64_t cpu_us, actors::Kib size, bool is_urgent);
  /// `age`: of the guest's report; none: the answer has no report.
  void answered(reactor::Instant now, std::optional<reactor::Duration> age);

  /// For how long the guest's last report may have been wrong.
  reactor::Duration age() const { return std::max(now_ - valid_at_, reactor::Duration{}); }

 private:
  static constexpr reactor::Duration kSettles{5'000};

  reactor::Instant now_{}, valid_at_{}, watched_until_{}, next_question_{}, expires_{};
  std::int64_t cpu_us_ = 0;                ///< of the last step
  std::array<std::int64_t, 3> work_us_{};  ///< the CPU time that counts, up to the last three steps
  std::int64_t reported_us_ = 0;           ///< the last report shows the work up to here
  bool has_reported_ = false, was_urgent_ = false;
};

}  // namespace tools::agent
