// Finds the VM that a person means, also if it does not run.
#pragma once

#include "actors/pool/start_checks.h"

namespace actors {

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

/// A VM may be listed under several names.
using VmNames = std::vector<std::pair<VmId, std::string>>;
VmNames running_vms(const Pool& pool);

/// `word` is a name or a UUID. Errors: vanished (no such VM), refused (several have this name).
reactor::Result<VmId> find_vm(const VmNames& vms, const std::string& word);
/// The same for the VMs that run nowhere.
reactor::Result<InactiveVm> find_inactive(const Pool& pool, const std::string& word);

}  // namespace actors
