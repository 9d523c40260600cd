// Takes hosts through the steps of `nemuri reboot`, one host at a time. Each step only waits for a
// state of its host, so the next controller can repeat it. Pure. Source: design.md §14.
#pragma once

#include "actors/host/power_machine.h"
#include "actors/messages/input.h"

namespace actors {

/// What the pool knows about the current host.
struct RebootFacts {
  bool may_act = false;  ///< false: the reboot waits, and its time does not run
  HostState state{};
  bool answers = false;
  std::int64_t vms = 0;  ///< that need the host
  BootId boot{};
  bool is_checked = false;      ///< the checks after this boot are over
  std::string why_not_ready{};  ///< about its storage or networks
  std::string inhibited{};      ///< why it must stay awake; empty: it need not
};

struct RebootOutcome {
  std::optional<HostId> gives_back{};  ///< its maintenance ends
  std::optional<Reason> line{};        ///< for the tail
};

class RollingReboot {
 public:
  RollingReboot() = default;
  explicit RollingReboot(reactor::Instant now, RebootPlan plan)
      : plan_(std::move(plan)), since_(now) {}

  RebootOutcome on(reactor::Instant now, const input::RebootAsked& request);
  /// Call this with each tick while the plan is active.
  RebootOutcome on(reactor::Instant now, const RebootFacts& facts);
  /// Orders the hosts that are left. Call this only before the first step of a host.
  void order_by(const auto& rank) { std::ranges::stable_sort(plan_.left, {}, rank); }

  const RebootPlan& plan() const { return plan_; }
  /// Null: no reboot is active.
  const HostId* current() const { return plan_.is_active() ? plan_.left.data() : nullptr; }
  /// True if the host must be in maintenance.
  bool holds(const HostId& host) const {
    return current() && *current() == host && plan_.step != RebootStep::wake;
  }
  /// True if the VMs of this host will have to leave it.
  bool will_empty(const HostId& host) const {
    return plan_.is_active() && std::ranges::count(plan_.left, host) > 0;
  }
  /// True if this boot of the host must end now.
  bool ends(const HostId& host, const BootId& boot) const {
    return holds(host) && plan_.step == RebootStep::reboot && plan_.boot == boot;
  }
  /// What it does, or why it has stopped, for people. Empty: it is done.
  std::string activity() const;
  /// It has stopped, or waits for the command.
  std::optional<Reason> needs_operator() const;
  bool consistent() const { return plan_.step == RebootStep::done || !plan_.left.empty(); }

  static void fields(auto& archive, auto& self) {
    archive("plan", self.plan_)("since", self.since_)("vms", self.vms_);
  }

 private:
  RebootOutcome drain(reactor::Instant now, const RebootFacts& facts);
  RebootOutcome reboot(reactor::Instant now, const RebootFacts& facts);
  RebootOutcome check(reactor::Instant now, const RebootFacts& facts);
  RebootOutcome enter(reactor::Instant now, RebootStep step);
  RebootOutcome stop(std::string why);
  RebootOutcome cancel();
  std::optional<HostId> untouched_host() const;
  Reason why_stopped() const;

  RebootPlan plan_;
  reactor::Instant since_{};  ///< of the last progress
  std::int64_t vms_ = 0;      ///< on the current host at that time
};

}  // namespace actors
