// Decides when the agent asks a guest's QEMU for its I/O.
//
// A question costs libvirtd and QEMU some milliseconds. But a guest needs CPU time for its I/O, and
// the agent reads that each second. So an idle guest is asked seldom. Pure. Source: design.md §5.
#pragma once

#include <cstdint>

#include "reactor/time.h"

namespace tools::agent {

class GuestPoll {
 public:
  /// libvirt has changed the domain, so the guest is asked for some seconds.
  void touch(reactor::Instant now) { watched_until_ = now + kSettles; }

  /// Call this each second. True: ask now. `cpu_us`: the domain's CPU time so far.
  bool step(reactor::Instant now, std::int64_t cpu_us);

 private:
  static constexpr reactor::Duration kSettles{5'000};

  reactor::Instant watched_until_{}, busy_due_{}, idle_due_{};
  std::int64_t cpu_us_ = 0;   ///< of the last step
  std::int64_t work_us_ = 0;  ///< the CPU time that counts, since the last question
};

}  // namespace tools::agent
