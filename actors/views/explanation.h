// Answers questions about one host or VM: why a host does not sleep, and where a VM could go.
#pragma once

#include "actors/reconciler/reconciler.h"
#include "actors/views/status.h"

namespace actors {

/// Finds the VM that `nemuri stop` means by this name or UUID: it runs, or waits for its start.
/// Errors: refused (no such VM, several, or it cannot be stopped now).
reactor::Result<VmId> vm_to_stop(const Pool& pool, const std::string& name);

/// Explains the state of one host or VM, as JSON:
/// {"type":"explanation","name":..,"state":..,"for_ms":..,"lines":[{"about":..,"why":..},..]}
/// `name`: a host, or the name or UUID of a VM. Errors: refused (no such name, or several VMs).
reactor::Result<Json> explanation_of(reactor::Instant now, const Reconciler& reconciler,
                                     const std::string& name);

struct Destination {
  VmId vm;
  HostId to;
};
/// Returns the target for `nemuri migrate`. If `host` is empty, chooses the best host. Errors:
/// refused (why the VM cannot go there, or cannot move now).
reactor::Result<Destination> destination_of(reactor::Instant now, const Reconciler& reconciler,
                                            const std::string& vm, const HostId& host);

/// Returns the host for `nemuri create`. If `host` is empty, chooses the best host that has room.
/// Errors: refused.
reactor::Result<HostId> host_for(const Pool& pool, const ports::VmRequirements& vm,
                                 const HostId& host);

/// The VM with this name or UUID that runs nowhere. Errors: refused.
reactor::Result<InactiveVm> find_inactive(const Pool& pool, const std::string& name);

}  // namespace actors
