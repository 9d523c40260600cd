// Whether a host can take a VM. Every placement passes the one list of filters in filters.cpp:
// those of all policies, of maintenance and rules, of operators, and of new VMs.
#pragma once

#include "actors/policy/rules.h"

namespace actors {

/// True if the host can get VMs, now or after a wake.
bool takes_vms(const Host& host);

/// Orders such hosts by how soon they are ready. An awake host has the lowest rank.
struct ReadyRank {
  enum class State : std::uint8_t { awake, waking, asleep, suspending };
  bool unreliable = false;  ///< it sleeps, and its wakes often fail
  std::uint8_t time = 0;    ///< in coarse steps, so that small differences do not matter
  State state = State::awake;
  friend auto operator<=>(const ReadyRank&, const ReadyRank&) = default;
};
ReadyRank ready_rank(const Host& host);
/// The host that takes VMs, and is ready first. Null: no host takes VMs.
const Host* quickest_host(const Pool& pool);

/// True if the host's ledger has room for this VM when no other VM is there.
bool fits_empty_host(const Host& host, const ports::VmRequirements& vm);

/// Who asks. This decides which filters apply.
enum class Asker {
  anybody,
  planner,  ///< it counts the room itself, because its plan changes the room
  holder,   ///< the VM has its ticket, so it has room, and the target check runs next
};

struct Placement {
  const Pool& pool;
  const Host& target;
  VmId vm;
  Partners partners = Partners::stay;
  Asker asker = Asker::anybody;
  const Planned* planned = nullptr;
  const ports::VmRequirements* new_vm = nullptr;  ///< set if the VM does not exist yet
};

/// The reason of the first filter that refuses the placement. None: all allow it.
std::optional<Reason> why_not(const Placement& placement);
/// The same for people. If the host takes no VM at all, the reason says why.
std::optional<Reason> why_not_in_detail(const Placement& placement);

}  // namespace actors
