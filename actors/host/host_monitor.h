// Decides when the VMs of a silent host start elsewhere, and when its power is cut before that
// (`host.on_failure`). The repair itself checks the proof again. Pure. Source: design.md §15.
#pragma once

#include "actors/base/reason.h"
#include "actors/ports/host_wake.h"
#include "actors/settings.h"

namespace actors {

struct MonitorFacts {
  bool answers = false;
  /// The BMC said "on" when the host last answered in this boot. So a later "off" is news.
  bool trusts_bmc = false;
  bool is_silent = false;    ///< it has VMs, and neither its agent nor its libvirt answers
  bool was_stopped = false;  ///< somebody has begun to shut it down
  bool is_dead = false;
  bool may_repair = false;
  bool may_fence = false;  ///< the settings allow it, and the other hosts answer
  Duration may_boot{};     ///< it may be booting, which takes so long
};

class HostMonitor {
 public:
  enum class Ask { nothing, read_power, ping, power_off, plan_repair };
  /// Longer than a restart of its network, or a switch's spanning tree.
  static constexpr std::chrono::seconds kFenceAfter{60};

  /// Call this in each turn that concerns the host, and again at due().
  Ask on(reactor::Instant now, const MonitorFacts& facts);
  void power_read(std::optional<ports::Power> power);
  /// Call this when Ask::ping has got no answer, and a VM of the host could start elsewhere.
  Ask fence(reactor::Instant now, const MonitorFacts& facts);
  void failover_begun() { ++failovers_; }
  /// After a failed failover, other hosts may do better.
  void repair_ended(reactor::Instant now, bool has_failed);
  /// True if people have not heard this during the present silence.
  bool is_news(const Reason& why);
  reactor::Instant due() const {
    return silence_ ? silence_->next : plan_again_at_.value_or(reactor::Instant::max());
  }
  /// How long the host has been silent. None: it is not.
  std::optional<Duration> silent_for(reactor::Instant now) const {
    return silence_ ? std::optional{now - silence_->since} : std::nullopt;
  }

  static void fields(auto& archive, auto& self) {
    archive("silence", self.silence_)("read_at", self.read_at_);
    archive("failovers", self.failovers_)("plan_again_at", self.plan_again_at_);
  }

 private:
  struct Silence {
    reactor::Instant since{}, next{};
    std::optional<ports::Power> power{};  ///< the last reading since then
    bool was_off = false;                 ///< if it is on again, somebody has switched it on
    std::int64_t power_offs = 0;
    std::optional<Reason> said{};
    static void fields(auto& archive, auto& self) {
      archive("since", self.since)("next", self.next)("power", self.power)("was_off", self.was_off);
      archive("power_offs", self.power_offs)("said", self.said);
    }
  };

  bool must_fence(reactor::Instant now, const MonitorFacts& facts) const;

  std::optional<Silence> silence_;
  std::optional<reactor::Instant> read_at_;  ///< the BMC, since the host answers
  std::int64_t failovers_ = 0;               ///< in a row
  std::optional<reactor::Instant> plan_again_at_;
};

}  // namespace actors
