// The copier's record of one VM, on this host's disk. After a crash, the records of the two hosts
// alone say who has the VM's current disks. Source: design.md §18.
#pragma once

#include "actors/ports/disks.h"
#include "drivers/xml/disks_xml.h"
#include "tools/agent/copier/system.h"

namespace tools::copier {

struct Record : actors::ports::DiskRecord {
  /// On a source: all that the move needs. Else those of which this host keeps a copy.
  std::vector<actors::ports::DiskFile> files{};
  /// The files of the move that the target has already. They are only compared.
  std::vector<std::string> present{};
  /// Those that may have writes which their disks lack.
  std::vector<drivers::xml::DiskOverlay> overlays{};
  std::vector<std::string> versions{};  ///< of the frozen `files`; see version_of()
  std::string definition{};             ///< of the frozen VM, because its migration removes that
  bool has_paused = false;              ///< the thaw has paused the guest, and must resume it
  bool is_published = false;            ///< all copies of the target have their real names
  bool was_released = false;            ///< so a migration may have removed the definition
  bool forbids_start = false;           ///< follows from the state; libvirt's hook reads it
  static void fields(auto& archive, auto& self) {
    actors::ports::DiskRecord::fields(archive, self);
    archive("files", self.files)("present", self.present)("overlays", self.overlays);
    archive("versions", self.versions)("definition", self.definition);
    archive("has_paused", self.has_paused)("is_published", self.is_published);
    archive("was_released", self.was_released)("forbids_start", self.forbids_start);
  }
};

/// The record, with a lock that keeps other copiers away from this VM.
class LockedRecord : public Record {
 public:
  /// Waits for the lock.
  explicit LockedRecord(const actors::VmId& id);

  /// Writes the record durably.
  void save() const;
  void save(actors::ports::DiskState next);

 private:
  const Path path_;
  reactor::Fd lock_;
};

}  // namespace tools::copier
