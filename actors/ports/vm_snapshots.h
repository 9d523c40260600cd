// libvirt's metadata of a VM's snapshots and checkpoints, and its autostart flag. In names,
// "snapshots" means all three.
//
// libvirt keeps this metadata on one host. It refuses to migrate a VM with snapshots, and it drops
// checkpoints and the flag in a migration. So the metadata travels through Redis (design.md §7).
// The data itself is in the VM's disks, and nemuri never touches it.
#pragma once

#include <string>
#include <vector>

#include "actors/base/fields.h"

namespace actors::ports {

using namespace std::string_view_literals;

enum class SnapshotKind { snapshot, checkpoint, autostart };
constexpr auto names(SnapshotKind) {
  return std::array{"snapshot"sv, "checkpoint"sv, "autostart"sv};
}

struct VmSnapshot {
  SnapshotKind kind = SnapshotKind::snapshot;
  std::string name;
  std::string xml;       ///< may contain passwords, so it never goes into the journal
  bool current = false;  ///< the VM's current snapshot; false for all checkpoints
  bool has_name_of(const VmSnapshot& other) const {
    return kind == other.kind && name == other.name;
  }
  friend bool operator==(const VmSnapshot&, const VmSnapshot&) = default;
  static void fields(auto& archive, auto& self) {
    archive("kind", self.kind)("name", self.name)("xml", self.xml)("current", self.current);
  }
};

/// Parents come before their children.
using VmSnapshots = std::vector<VmSnapshot>;

/// The limit for the metadata of one VM, and the message for a VM that has more.
inline constexpr std::size_t kMaxSnapshotBytes = 2 << 20;
inline constexpr const char* kTooManySnapshots =
    "its snapshots and checkpoints have more than 2 MiB of metadata; delete some of them";

}  // namespace actors::ports
