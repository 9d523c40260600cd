// What a migration will cost, and so which method it gets. Pure.
// Source: design.md §7 "The method"; libvirt.md §8 has the measurements.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

/// A move that only saves power is not worth a larger share of the guest's CPU.
inline constexpr std::int64_t kMaxThrottleToSavePct = 50;

/// What a migration has to send, and how fast it can.
struct Transfer {
  Kib memory;       ///< in the first pass
  Kib working_set;  ///< the part of it that the guest uses all the time
  Kib dirty_s;      ///< what the guest changes in a second
  Kib link_s;       ///< what the link carries in a second, if nothing else uses it
  /// The methods that it may use.
  ports::MigrationMode mode = ports::MigrationMode::automatic;
  bool is_tuned = true;  ///< nemuri may ask for auto-converge and for several streams
  Kib swapped{};         ///< the part of `memory` that the source must first read from its swap
  Kib disks{};           ///< its local disks, which both hosts read
  Kib disks_sent{};      ///< the part of them that the target lacks

  /// The time for the local disks, before the memory.
  Duration disk_time() const;
  /// False: the passes of a precopy shrink too slowly.
  bool converges() const;
  /// False: nothing that nemuri may do brings the migration to an end.
  bool arrives(Motive motive) const;
};
/// No `target`: to a host that is like the VM's own, and has an old copy of its disks if any has.
Transfer transfer_of(const Pool& pool, const VmId& vm, const Host* target = nullptr);

struct MigrationCost {
  Duration takes{};
  Duration until_switch{};  ///< so long the VM still uses the CPU of its source
  Duration stalls{};        ///< the guest loses as much work as in a pause of this length

  /// The lost work in mcore-seconds, if the VM uses `cpu`, and its source lacks `lack`.
  std::int64_t loss(Mcores cpu, Mcores lack) const;
};
/// By `mode`, which the transfer must allow.
MigrationCost cost_of(const Transfer& transfer, ports::MigrationMode mode);

/// True if a postcopy at once loses less work than a copy first, with a free link.
bool postcopy_pays(const Transfer& transfer, Mcores cpu, Mcores lack);
/// True if a postcopy beside so many others loses less work than waiting for them. The overload is
/// expected to last for `rest`.
bool sharing_pays(const Transfer& transfer, Mcores cpu, Mcores lack, std::int64_t others,
                  Duration rest);

/// The method for a migration in this mode.
ports::MigrationMethod method_for(const Pool& pool, const VmId& vm, const Host& target,
                                  ports::MigrationMode mode);

}  // namespace actors
