// Starts migrations. The moves of a plan go to the actors, which may refuse them. An accepted
// migration starts when it has a slot, and its target has passed a check.
#pragma once

#include <memory>

#include "actors/policy/move_budget.h"
#include "actors/policy/policy.h"
#include "actors/policy/reserve.h"
#include "actors/reconciler/migrations.h"
#include "actors/reconciler/target_checks.h"

namespace actors {

class Moves {
 public:
  Moves(TurnContext& context, Vms& vms, TargetChecks& checks, Migrations& migrations,
        PolicyFactory policies)
      : context_(context),
        pool_(context.pool),
        vms_(vms),
        checks_(checks),
        migrations_(migrations),
        policies_(std::move(policies)) {}

  void take(const input::MoveAsked& event);
  void take(const input::CancelAsked& event);
  /// Selects the policy that the settings name. False: there is no such policy.
  bool use_policy();
  Policy& policy() { return *policy_; }
  const Policy& policy() const { return *policy_; }
  /// Gives the policy's terms to the hosts that changed.
  void set_terms();
  void plan();
  /// Looks at all waiting VMs in a tick. In other turns, only at those that come to a changed host.
  void start_ready(bool tick);
  /// Calls off the moves that have waited too long for a slot.
  void expire_queue();
  void choose_reserve();

  static void fields(auto& archive, auto& self) {
    MoveBudget::fields(archive, self.budget_);
    archive("planned", self.planned_)("reserve", self.reserve_)("reserved", self.reserved_);
    archive("reserve_at", self.reserve_at_)("check_rules_at", self.check_rules_at_);
    archive("unused_rules", self.unused_rules_)("bad_proposal", self.bad_proposal_);
    archive("slots_held", self.slots_held_)("look_at_line_at", self.look_at_line_at_);
  }

 private:
  void clear_out(std::vector<const Host*> hosts);
  void relieve_memory(const std::vector<Host*>& hosts);
  void check_rules();
  void refuse_unknown(const std::string& name);
  void forget_said(Host& host) const;
  void follow(const Plan& plan);
  void follow(const Move& move);
  void follow(const Note& note);
  bool is_blocked(const Move& move) const;
  void follow_deferred();

  bool waits_for_balloons(const VmId& id) const;
  void schedule(const VmId& id, std::optional<Reason> why_not);
  void free_link_for(const VmId& id);
  bool take_slot(const VmId& id, const VmActor& vm, bool first_in_line);
  void start_or_refuse(const VmId& id);
  void start(const VmId& id, ports::MigrationMode mode);

  TurnContext& context_;
  Pool& pool_;
  Vms& vms_;
  TargetChecks& checks_;
  Migrations& migrations_;
  PolicyFactory policies_;
  std::string policy_name_;
  std::unique_ptr<Policy> policy_;
  MoveBudget budget_;
  Reserve reserve_;
  std::int64_t planned_ = 0, reserved_ = 0;  ///< Stage::room_changes at the last plan and reserve
  reactor::Instant reserve_at_{};            ///< when the reserve is chosen again at the latest
  std::set<HostId> told_;                    ///< hosts that already had a note in this plan
  reactor::Instant check_rules_at_{}, look_at_line_at_{};
  std::int64_t slots_held_ = 0;  ///< after the last look at the VMs that stand in line
  // What the tail has reported, so that it is not repeated.
  std::vector<Reason> unused_rules_;
  std::string bad_proposal_;
};

}  // namespace actors
