// Decides how much memory each guest keeps, and tells the agents. Source: design.md §13.
#pragma once

#include "actors/reconciler/migrations.h"

namespace actors {

class Reservations {
 public:
  Reservations(TurnContext& context, Migrations& migrations)
      : context_(context), pool_(context.pool), migrations_(migrations) {}

  /// Follows the needs of the guests on all changed hosts. Call this before the plan.
  void update();
  /// Sends the host's MemoryPlan if it has changed, or is due again.
  void send(Host& host);

 private:
  Kib reclaimable(const Host& host, const VmId& id, Vm& vm) const;
  void cancel_precopies(const Host& host);
  bool leaves_squeezed(const VmId& vm) const;
  bool needs_plan(const Host& host) const;
  ports::MemoryPlan plan_for(const Host& host) const;

  TurnContext& context_;
  Pool& pool_;
  Migrations& migrations_;
};

}  // namespace actors
