// Starts the migrations of the VMs that have a ticket. A migration starts when it has a slot, and
// its target has passed a check. Source: design.md §7 "Migration slots".
#pragma once

#include "actors/policy/move_budget.h"
#include "actors/reconciler/migrations.h"
#include "actors/reconciler/target_checks.h"

namespace actors {

class MigrationQueue {
 public:
  MigrationQueue(TurnContext& context, Vms& vms, TargetChecks& checks, Migrations& migrations)
      : context_(context),
        pool_(context.pool),
        vms_(vms),
        checks_(checks),
        migrations_(migrations) {}

  /// Looks at all waiting VMs in a tick. In other turns, only at those that come to a changed host.
  void start_ready(bool tick);
  /// Calls off the moves that have waited too long for a slot.
  void expire();
  /// Returns a reason if `migration.max_per_hour` allows no further move.
  std::optional<Reason> budget_spent() { return budget_.spent(context_.now, pool_); }

  static void fields(auto& archive, auto& self) {
    MoveBudget::fields(archive, self.budget_);
    archive("slots_held", self.slots_held_)("look_at_line_at", self.look_at_line_at_);
  }

 private:
  void schedule(const VmId& id, std::optional<Reason> why_not);
  void free_link_for(const VmId& id);
  bool take_slot(const VmId& id, const VmActor& vm, bool first_in_line);
  void start_or_refuse(const VmId& id);
  void start(const VmId& id, const TargetChecks::Passed& check);
  void report_overtaking(const VmId& id);

  TurnContext& context_;
  Pool& pool_;
  Vms& vms_;
  TargetChecks& checks_;
  Migrations& migrations_;
  MoveBudget budget_;
  reactor::Instant look_at_line_at_{};
  std::int64_t slots_held_ = 0;  ///< after the last look at the VMs that stand in line
};

}  // namespace actors
