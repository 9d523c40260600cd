// What the inhibitors mean for a VM, a host and the pool. A null result: nothing is in the way.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

/// The host that an inhibitor is about. Empty: all hosts, or its VM is on none.
HostId host_of(const Pool& pool, const Inhibitor& inhibitor);

/// The strongest inhibitor that keeps this running VM from moving for this motive.
const Inhibitor* keeps_in_place(const Pool& pool, const VmId& vm, Motive motive);
/// The same for a VM that is shut off on this host. `for_start`: calls on the pool's socket do not
/// count, because one of them may be that start.
const Inhibitor* keeps_definition(const Pool& pool, const VmId& vm, const HostId& host,
                                  bool for_start);
/// An inhibitor for which a running copy of the VM's local disks is called off. A call on the
/// pool's socket is not worth that.
const Inhibitor* stops_disk_copy(const Pool& pool, const VmId& vm, const HostId& source);
/// An inhibitor that lets no VM move to the host.
const Inhibitor* keeps_out(const Pool& pool, const Host& host);
/// An inhibitor for which the host is woken. Skips those of VMs if VMs run there anyway.
const Inhibitor* keeps_awake(const Pool& pool, const Host& host);
/// An inhibitor that shows that somebody works on the host. It also counts in a maintenance. A
/// person's plain `--what sleep` does not: it only keeps nemuri from saving power.
const Inhibitor* forbids_reboot(const Pool& pool, const Host& host);
const Inhibitor* pauses(const Pool& pool);
/// The inhibitor that keeps a number of hosts awake.
const Inhibitor* keeps_minimum(const Pool& pool);
/// The number of hosts that the schedule keeps awake now. 0: it demands none.
std::int64_t minimum_of_hosts(const Pool& pool);

/// A line of the tail about the inhibitor's VM, host or pool. The caller adds the state.
Change about_subject(const Pool& pool, const Inhibitor& inhibitor, Reason reason);

}  // namespace actors
