// Guesses which disks are on shared storage. A read-only connection shows no mounts, so only the
// storage pools of libvirt and the operator's word can show that. All other disks count as local.
#pragma once

#include "tools/cli/plan/watch.h"

namespace tools::cli {

class SharedDisks {
 public:
  /// `named`: folders, devices or storage pools that are shared, as the operator says.
  SharedDisks(const std::vector<WatchedHost>& hosts, std::vector<std::string> named);

  /// The disk's path. None: the VM does not write to it, or it is reached over the network.
  static std::optional<std::string> path_of(const WatchedHost& host,
                                            const actors::ports::Resource& disk);
  bool is_shared(const WatchedHost& host, const std::string& path) const;

 private:
  std::vector<std::string> named_;
  std::set<std::string> listed_elsewhere_;  ///< folders whose disks other hosts list, too
};

/// Those of these folders, devices or storage pools in which no VM has a disk.
std::vector<std::string> names_without_disk(const std::vector<WatchedHost>& hosts,
                                            std::vector<std::string> named);

}  // namespace tools::cli
