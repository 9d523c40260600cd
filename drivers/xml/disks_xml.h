// The disks of a domain, as a move of local disks sees them, and the overlays of such a move. Pure.
// Source: design.md §18.
#pragma once

#include <string>
#include <string_view>
#include <vector>

namespace drivers::xml {

/// The hidden folder with a host's old copies and overlays. Each file system has its own.
inline constexpr std::string_view kCopiesFolder = ".nemuri";
inline constexpr std::string_view kOverlaySuffix = ".overlay.qcow2";

/// The copy of a logical volume has the name PREFIX UUID _ NAME.
inline constexpr std::string_view kCopyPrefix = "nemuri_";

/// True if this volume of a storage pool is the hidden folder, or an old copy.
bool is_hidden_volume(std::string_view name);

/// True if the path is that of an overlay which nemuri has made for a move.
bool is_overlay(std::string_view path);

/// One layer of a disk. All three texts are empty for a network disk and for an empty drive.
struct DiskImage {
  std::string path{};
  std::string pool{}, volume{};  ///< in place of `path`
};

struct DomainDisk {
  std::string target{};            ///< such as "vda"
  std::string format{};            ///< of its top layer
  std::vector<DiskImage> chain{};  ///< the top layer first; never empty
  bool is_writable = false;
  bool is_cd = false;
  std::string obstacle{};     ///< why it cannot move if it is local, for people; may be empty
  std::string job_target{};   ///< the image into which a block job copies it; may be empty
  bool is_job_ready = false;  ///< that job has caught up with the guest
};

/// `xml` is that of a domain. For a snapshot, these are the disks from before it was taken.
std::vector<DomainDisk> read_disks(std::string_view xml);

/// The files that an external snapshot has made: its overlays, and its memory.
std::vector<std::string> read_snapshot_files(std::string_view xml);

struct DiskOverlay {
  std::string disk{};  ///< as DomainDisk::target
  std::string path{};
  std::string base{};  ///< the path of the frozen disk
  static void fields(auto& archive, auto& self) {
    archive("disk", self.disk)("path", self.path)("base", self.base);
  }
};

/// The external snapshot that puts these overlays on their disks, and leaves the other disks alone.
std::string snapshot_with(const std::vector<DiskOverlay>& overlays,
                          const std::vector<DomainDisk>& disks);

/// The domain's XML, in which each disk that writes to an overlay of nemuri names its own file
/// again. All other disks stay as they are.
std::string without_overlays(const std::string& xml);

}  // namespace drivers::xml
