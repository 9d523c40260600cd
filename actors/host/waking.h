// One wake of a host: which method is tried, when it is repeated, and when the next follows.
//
// A request is repeated every ten seconds: a packet may be lost, and some BMCs drop an On
// while the host is still on its way down. The next method follows after
// `power.wake_method_timeout`, or at once if the request failed. When the last one times out, the
// first follows again. The host's actor decides when the wake has succeeded or takes too long
// (actors/host/power_machine.h). Pure. Source: design.md §7; Intel's AMT guide (10 s pause).
#pragma once

#include "actors/host/power_profile.h"

namespace actors {

struct Wake {
  std::int64_t method = 0;   ///< index in HostConfig::wake_methods
  std::int64_t attempt = 0;  ///< number of the request in this wake, from 0
  friend bool operator==(const Wake&, const Wake&) = default;
};

class Waking {
 public:
  /// Starts the wake and returns its first request.
  Wake begin(reactor::Instant now);
  /// The host is coming up without a request.
  void watch(reactor::Instant now);
  /// Returns the next wake request if it is time to send it.
  std::optional<Wake> go_on(reactor::Instant now, const PowerProfile& profile,
                            const PowerSettings& settings);
  /// The request `attempt` failed. Returns the request of the next method, if one is left to try.
  std::optional<Wake> failed(reactor::Instant now, std::int64_t attempt,
                             const PowerProfile& profile);
  /// When go_on() will return a request.
  reactor::Instant due(const PowerSettings& settings) const;

  std::int64_t method() const { return last_.method; }  ///< the method of the last request
  std::int64_t requests() const { return last_.attempt + 1; }
  reactor::Instant turn_since() const { return turn_since_; }  ///< when that method began

  static void fields(auto& archive, auto& self) {
    archive("method", self.last_.method)("attempt", self.last_.attempt)("sent_at", self.sent_at_);
    archive("turn_since", self.turn_since_);
  }

 private:
  Wake send(reactor::Instant now, std::int64_t method);

  Wake last_;
  reactor::Instant sent_at_{};
  reactor::Instant turn_since_{};  ///< when the current method was first tried
};

}  // namespace actors
