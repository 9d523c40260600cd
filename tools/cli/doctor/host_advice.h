// The doctor's advice on how hosts are set up. It names faults that keep no VM from moving, so they
// do not change the exit code. Each text ends with its fix. Pure.
#pragma once

#include <string>
#include <vector>

#include "tools/cli/doctor/pool_seen.h"

namespace doctor {

/// The settings that keep the CPUs of an idle host from saving power. Hosts with the same fault
/// share one text.
std::vector<std::string> advice_on_idle_power(const PoolSeen& pool);

/// The shared mounts on which QEMU's locks do not protect a disk from another host.
std::vector<std::string> advice_on_locks(const PoolSeen& pool);

/// What hosts lack for `memory.reclaim`.
std::vector<std::string> advice_on_swap(const PoolSeen& pool);

/// The VMs that are missing from the table, because libvirt did not give their definitions.
std::vector<std::string> advice_on_unread_vms(const PoolSeen& pool);

}  // namespace doctor
