// For `nemuri status`: where each VM is, the load of hosts and VMs, and what each waits
// for.
#pragma once

#include "actors/pool/start_checks.h"
#include "actors/reconciler/reconciler.h"

namespace actors {

/// Returns the status of the pool. Times are ages in ms.
/// {"type":"status","pool":..,"hosts":[..],"vms":[..],"shut_off":[..],"migrations":[..]}
Json status_of(reactor::Instant now, const Reconciler& reconciler);
/// Lists only these hosts with their VMs, and these VMs. Skips names that the pool does not have.
Json status_of(reactor::Instant now, const Reconciler& reconciler, const std::vector<HostId>& hosts,
               std::set<VmId> vms);

/// A VM that runs nowhere.
struct InactiveVm {
  VmId id;
  std::string name;
  HostId host;
  std::optional<Defined> defined;  ///< none: `host` has only an incomplete copy
};
std::vector<InactiveVm> inactive_vms(const Pool& pool);
std::string why_not_start(const Pool& pool, const InactiveVm& vm);
/// What the start of the VM waits for. None: nemuri is not about to start it.
std::optional<Reason> why_not_yet(const Pool& pool, const InactiveVm& vm);

/// Returns why something waits, as JSON: {"code":..,"why":..,"clears_in_ms":..}
Json wait_of(reactor::Instant now, const Reason& reason);

}  // namespace actors
