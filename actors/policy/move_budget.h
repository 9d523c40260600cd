// Limits the migrations of the pool: in one hour, and at the same time. Pure.
#pragma once

#include <optional>
#include <vector>

#include "actors/pool/pool.h"

namespace actors {

class MoveBudget {
 public:
  void begun(reactor::Instant now, const FlappingSettings& settings);
  /// Returns a reason if this hour's limit is reached. `nemuri migrate` does not check this.
  std::optional<Reason> spent(reactor::Instant now, const Pool& pool);

  static void fields(auto& archive, auto& self) { archive("moves", self.moves_); }

 private:
  std::vector<reactor::Instant> moves_;  ///< start times in the last hour; empty without a limit
};

/// True if `migration.max_parallel` lets this waiting VM begin. A broken migration holds no slot,
/// and needs none to resume.
bool has_free_slot(const Pool& pool, const VmActor& vm);

/// The other VMs with a slot that leave the VM's host, or go to its target.
std::vector<VmId> link_users(const Pool& pool, const VmId& vm);

enum class LinkTurn {
  waits,
  copies,   ///< it may begin now, in its usual mode
  switches  ///< it may begin now, and a postcopy at once loses the least work
};
/// Copies take turns on a link, because each would be slower and might not converge. But a VM need
/// not wait for a much longer migration, and the postcopies of an overload may all begin at once.
/// Without Terms::takes_turns, no VM waits.
LinkTurn link_turn(reactor::Instant now, const Pool& pool, const VmId& vm);

}  // namespace actors
