// Carries out the plan that an operator has confirmed, one step at a time. Before each step, and
// after each failure, it asks the hosts. So a step can be repeated, also by the next controller.
//
// Pure. Source: design.md §7 "A repair".
#pragma once

#include "actors/messages/change.h"
#include "actors/messages/input.h"

namespace actors {

/// What the pool knows now. The repair gets this with each event.
struct RepairFacts {
  bool may_act = false;  ///< this controller leads, and has met the hosts that are not dead
  std::optional<HostId> awaited{}, silent{};  ///< among Repair::needs_now()
  std::set<HostId> ready{};                   ///< the hosts of its steps that answer
  bool vm_is_active = false;  ///< the pool still counts the current VM as running or migrating
  bool step_goes_on = false;  ///< a Start or a Migration works on the current step
};
using RepairEvent = std::variant<reactor::Tick, input::Searched, input::RepairCallDone>;

struct RepairOutcome {
  enum class Ask { nothing, check_plan, declare_dead, search, take_step };
  Ask ask = Ask::nothing;
  std::optional<Reason> line{};  ///< for the tail, about the step that was current
  bool progressed = false;       ///< Repair::saved() has changed
  std::optional<Reason> end{};
};

class Repair {
 public:
  /// Enough for the boot of a server. A start and a migration have their own limits.
  static constexpr std::chrono::minutes kTimeout{15};
  /// For a host that does not answer, and for a step that cannot begin. Other VMs wait meanwhile.
  static constexpr std::chrono::minutes kStepTimeout{2};

  Repair() = default;
  explicit Repair(SavedRepair saved);
  RepairOutcome on(reactor::Instant now, const RepairFacts& facts, const RepairEvent& event);

  /// Gives a long step more time, for the next controller. True: saved() has changed.
  bool extend(reactor::Instant now);

  const SavedRepair& saved() const { return saved_; }
  const std::vector<VmRepair>& vms() const { return saved_.plan.vms; }
  /// The VM whose first step is the current one. Null: the plan is not checked yet, or is done.
  const VmRepair* current() const {
    return saved_.checked && !vms().empty() ? vms().data() : nullptr;
  }
  /// True if the current step does this to this VM.
  bool does(RepairAction action, const VmId& vm) const;
  /// The hosts of all steps that are left.
  std::set<HostId> hosts() const;
  /// The host of the current step. Before the check, the hosts that must show their copies.
  std::set<HostId> needs_now() const;
  /// What it does or waits for, for people.
  std::string activity() const;
  bool consistent() const;

  static void fields(auto& archive, auto& self) {
    archive("saved", self.saved_)("phase", self.phase_)("retry_at", self.retry_at_);
    archive("failure", self.failure_)("waits", self.waits_)("retried_since", self.retried_since_);
  }

 private:
  enum class Phase { waiting, searching, calling, delegated };
  friend constexpr auto names(Phase) {
    return std::array{"waiting"sv, "searching"sv, "calling"sv, "delegated"sv};
  }

  const RepairStep& step() const { return vms().front().steps.front(); }
  RepairOutcome take(reactor::Instant now, const RepairFacts& facts, const reactor::Tick& tick);
  RepairOutcome take(reactor::Instant now, const RepairFacts& facts, const input::Searched& found);
  RepairOutcome take(reactor::Instant now, const RepairFacts& facts,
                     const input::RepairCallDone& call);
  bool take_other_vm(const RepairFacts& facts);
  RepairOutcome wait(reactor::Instant now, const std::string& for_what);
  RepairOutcome retry(reactor::Instant now, const std::string& when);
  RepairOutcome end_step(reactor::Instant now, const std::optional<std::string>& failure);

  SavedRepair saved_;
  Phase phase_ = Phase::waiting;
  reactor::Instant retry_at_{};
  std::optional<reactor::Instant> retried_since_;
  std::optional<std::string>
      failure_;        ///< counts unless the next search shows that the step is done
  std::string waits_;  ///< what people were last told
};

}  // namespace actors
