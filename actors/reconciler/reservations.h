// Decides how much memory each guest keeps in RAM, and tells the agents. Source: design.md §13.
#pragma once

#include "actors/reconciler/turn_context.h"

namespace actors {

class Reservations {
 public:
  explicit Reservations(TurnContext& context) : context_(context), pool_(context.pool) {}

  /// Follows the needs of the guests on all changed hosts. Call this before the plan.
  void update();
  /// Sends the host's MemoryPlan if it has changed, or is due again.
  void send(Host& host);

 private:
  bool reclaims() const;
  void update(Host& host);
  Kib reclaimable(const Host& host, const VmId& id) const;
  Kib away(const Host& host, const VmId& id) const;
  Kib usable_swap(const Host& host) const;
  Kib excess_of(const Host& host) const;
  Kib wanted_in_swap(const Host& host) const;
  Kib present_need(const Host& host, const VmId& id) const;
  bool may_have_changed(const Host& host) const;
  ports::MemoryPlan::Reclaim reservations_on(const Host& host) const;

  TurnContext& context_;
  Pool& pool_;
};

}  // namespace actors
