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

}  // namespace actors
