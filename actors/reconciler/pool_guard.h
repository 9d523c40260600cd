// Decides whether nemuri may start anything new. It may not while Redis is gone, another controller
// leads, too many hosts are unreachable, another manager does not answer, or an operator has paused
// it. After a start, it also waits until it has seen all hosts, and after a gap in the samples
// until each host has reported again or is unreachable.
#pragma once

#include "actors/reconciler/turn_context.h"

namespace actors {

class PoolGuard {
 public:
  explicit PoolGuard(TurnContext& context) : context_(context) {}

  /// True if all hosts were seen, or `startup_timeout` is over.
  bool synced() const { return synced_; }
  /// All hosts have shown their VMs, or had enough time for it. Before that, a VM that is not seen
  /// may still run somewhere.
  bool seen_all() const { return synced_ || unmet_.empty(); }
  /// True if the host has listed its VMs at least once, or its agent said that it sleeps.
  bool has_met(const HostId& host) const { return !unmet_.contains(host); }
  bool may_act() const { return state() == PoolState::leading && synced_ && !is_outdated_; }
  const std::optional<std::string>& why_not_leading() const { return why_not_leading_; }
  /// Why the pool is held or paused; none: it is neither.
  std::optional<Reason> why_held() const;
  /// The pool's state. nemuri starts new actions only in the state `leading`.
  PoolState state() const;

  void take(const input::Leading& event);
  void take(const input::NotLeading& event);
  void take(const input::StandbyChanged& event);
  void take(const input::SamplesUnread& event);
  /// Holds the pool for a cause that the guard does not watch itself.
  void hold(Reason why);
  void release(Reason why);
  void wait_for(const HostId& host) { unmet_.insert(host); }
  void met(const HostId& host) { unmet_.erase(host); }
  /// Call this when a host may have changed, and before it is `removed`.
  void count(Host& host, bool removed = false);

  // Call the next two in each turn.
  /// After a start or a gap, lets nemuri act once it has met all hosts, or has waited long enough.
  void wait_for_hosts();
  /// Stops all moves while too many hosts are unreachable, and allows them again afterwards.
  void count_unreachable();

  static void fields(auto& archive, auto& self) {
    archive("not_leading", self.why_not_leading_)("synced", self.synced_);
    archive("led_since", self.led_since_)("held", self.held_);
    archive("unmet", self.unmet_)("is_outdated", self.is_outdated_);
    archive("outside_hold", self.outside_hold_);
  }

 private:
  bool met_all() const;
  void say(PoolState from, Reason reason);

  TurnContext& context_;
  std::optional<std::string> why_not_leading_{"not leading yet"};
  bool synced_ = false;
  bool is_outdated_ = false;                   ///< an awake host's last sample may be too old
  std::optional<reactor::Instant> led_since_;  ///< when this controller first led
  std::optional<Reason> held_;
  std::optional<Reason> outside_hold_;
  std::set<HostId> unmet_;
  std::map<Presence, std::int64_t> hosts_;  ///< derived
};

}  // namespace actors
