// The hidden copy of a disk, and how it gets and loses the disk's real name. A file's copy is in
// `.nemuri/UUID/` beside it. A logical volume's copy is in its group, with a prefix and a tag.
// All functions block, and throw.
#pragma once

#include "actors/ports/disks.h"
#include "tools/agent/copier/system.h"

namespace tools::copier {

using actors::ports::DiskFile;

/// Describes a regular file or a logical volume. Refuses all else.
DiskFile describe(const Path& path);

/// See version_of().
std::vector<std::string> versions_of(const std::vector<DiskFile>& files);

/// The folder for the copies and overlays of this file.
Path hidden_folder(const actors::VmId& vm, const DiskFile& file);
void make_hidden_folder(const actors::VmId& vm, const DiskFile& file);
/// Removes that folder if it is empty.
void tidy_hidden_folder(const actors::VmId& vm, const DiskFile& file);

class HiddenCopy {
 public:
  HiddenCopy(const actors::VmId& vm, DiskFile file) : vm_(vm), file_(std::move(file)) {}

  bool exists() const;
  /// What the copy takes on this host. It must exist.
  actors::Kib size() const;
  /// Opens the copy for writing, and first makes it if there is none. Refuses if the host lacks the
  /// space.
  reactor::Fd open() const;
  /// Gives the copy the real name. Refuses if that name is taken.
  void publish() const;
  /// Makes the disk with the real name the copy. There must be no copy.
  void hide() const;
  void remove() const;

 private:
  Path path() const;
  std::string volume_name() const;
  reactor::Fd open_volume() const;

  actors::VmId vm_;
  DiskFile file_;
};

/// True if a file or a logical volume has the real name, also a volume that is not active.
bool has_real_name(const DiskFile& file);

/// Refuses if less than a tenth of the file's file system would be free after `more_bytes`. When a
/// file system runs full, all VMs with thin disks in it are paused.
void keep_a_tenth_free(const reactor::Fd& file, std::int64_t more_bytes, const std::string& name);
/// The same with a fiftieth, because a VM must be able to leave a host that is nearly full.
void keep_room_beside_overlay(const reactor::Fd& overlay, const std::string& base);

}  // namespace tools::copier
