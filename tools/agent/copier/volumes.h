// Calls of LVM. All functions block, and throw.
#pragma once

#include "actors/ports/disks.h"
#include "tools/agent/copier/system.h"

namespace tools::copier {

using actors::ports::LogicalVolume;

/// The tag of the volumes that are nemuri's copies.
inline constexpr const char* kCopyTag = "nemuri";

struct VolumeFacts {
  LogicalVolume volume;
  std::int64_t bytes = 0;
  std::int64_t allocated_bytes = 0;  ///< less than `bytes` only for a thin volume or its pool
  bool has_snapshots = false;
};

/// None: there is no such volume.
std::optional<VolumeFacts> find_volume(const LogicalVolume& volume);
/// None: the block device is no logical volume.
std::optional<VolumeFacts> volume_of_device(dev_t device);

/// Makes a volume with kCopyTag. Refuses if the group cannot make one of exactly this size.
void create_volume(const LogicalVolume& volume, std::int64_t bytes);
/// Returns the path of its device.
Path activate_volume(const LogicalVolume& volume);
void rename_volume(const LogicalVolume& volume, const std::string& name);
void tag_volume(const LogicalVolume& volume, bool is_copy);
void remove_volume(const LogicalVolume& volume);

}  // namespace tools::copier
