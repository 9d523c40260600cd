// Asks the policy for a plan, and passes its targets and those of operators to the VMs' actors.
#pragma once

#include <memory>

#include "actors/policy/policy.h"
#include "actors/reconciler/migration_queue.h"
#include "actors/reconciler/spares.h"

namespace actors {

class Moves {
 public:
  struct Parts {
    Vms& vms;
    Migrations& migrations;
    MigrationQueue& queue;
    Spares& spares;
  };
  Moves(TurnContext& context, Parts parts, PolicyFactory policies)
      : context_(context),
        pool_(context.pool),
        vms_(parts.vms),
        migrations_(parts.migrations),
        queue_(parts.queue),
        spares_(parts.spares),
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

  static void fields(auto& archive, auto& self) {
    archive("planned", self.planned_)("bad_proposal", self.bad_proposal_);
  }

 private:
  void clear_out(std::vector<const Host*> hosts);
  void relieve_memory(const std::vector<Host*>& hosts);
  void refuse_unknown(const std::string& name);
  void end_stuck(Host& host) const;
  void follow(const Plan& plan);
  void follow(const Move& move);
  void follow(const Note& note);
  void follow(const Rooms& rooms);
  bool is_blocked(const Move& move) const;
  void follow_deferred();

  TurnContext& context_;
  Pool& pool_;
  Vms& vms_;
  Migrations& migrations_;
  MigrationQueue& queue_;
  Spares& spares_;
  PolicyFactory policies_;
  std::string policy_name_;
  std::unique_ptr<Policy> policy_;
  std::int64_t planned_ = 0;  ///< TurnContext::room_changes at the last plan
  std::set<HostId> told_;     ///< hosts that already had a note in this plan
  std::string bad_proposal_;  ///< the unknown name that the tail has reported
};

}  // namespace actors
