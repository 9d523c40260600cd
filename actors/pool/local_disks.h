// What the pool knows about the local disks of its VMs. The records of the hosts' copiers are the
// truth, and come with the agents' infos. Pure. Source: design.md §18.
#pragma once

#include "actors/messages/effect.h"
#include "actors/pool/pool.h"

namespace actors {

/// True if the settings let nemuri move local disks.
inline bool moves_local_disks(const Settings& settings) {
  return settings.migration.local_disks && !settings.manager;
}
/// True if a migration of this VM takes local disks along.
bool copies_disks(const Pool& pool, const VmId& vm);
bool has_copier(const Host& host);

/// Null: the host has no record of the VM, or has not reported.
const ports::DiskRecord* disk_record(const Host& host, const VmId& vm);
const ports::DiskRecord* disk_record(const Pool& pool, const HostId& host, const VmId& vm);
bool has_old_copy(const Host& host, const VmId& vm);
/// True if this move, or a later one, has given the disks a new owner.
bool was_accepted(const Pool& pool, const VmId& vm, ports::DiskMove move);
/// True if the guest must not run on this host yet, because the current disks may be elsewhere.
bool awaits_disks(const Pool& pool, const Host& host, const VmId& vm);
/// True while a host that answers has not finished a move of the VM's disks.
bool settles_disks(const Pool& pool, const VmId& vm);
/// True if this host is an end of a move of local disks.
bool moves_disks_now(const Pool& pool, const HostId& host);

ports::DiskMove next_disk_move(reactor::Instant now, const Pool& pool, const VmId& vm);
/// A move between these hosts that both have begun, and neither has begun to undo.
std::optional<ports::DiskMove> move_to_continue(const Pool& pool, const VmId& vm, const Ends& ends);
/// The time since the begin of a move.
Duration age_of(reactor::Instant now, const Pool& pool, ports::DiskMove move);

/// Whether an old copy may be the last one of its VM.
enum class CopyWorth {
  spare,    ///< a host that is not dead has the VM
  deleted,  ///< the VM's owner has deleted it
  last      ///< its host is dead, or has left the pool
};
CopyWorth worth_of_copies(const Pool& pool, const VmId& vm);
/// The oldest copy on the host that may go to make room for this VM. Null: there is none.
const ports::DiskRecord* copy_to_give_up(const Pool& pool, const Host& host, const VmId& for_vm);

/// The command that gives this order to the copier of `host`. For a copy, it adds the addresses
/// and the limit of the rate. `order.peer` must name the other host of the move.
effect::SendCommand disk_command(const Pool& pool, std::int64_t epoch, const HostId& host,
                                 ports::DiskOrder order);
/// The same for the current order of a copy.
effect::SendCommand disk_command(const Pool& pool, std::int64_t epoch, const DiskCopy& copy);

}  // namespace actors
