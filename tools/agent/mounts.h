// The host's files and mounts, as libvirtd and QEMU see them.
//
// systemd gives the agent its own view, in which all mounts are read-only and /dev is nearly empty.
// So these functions look through process 1.
#pragma once

#include "tools/agent/agent_settings.h"

namespace tools::agent {

/// A line of /proc/PID/mountinfo.
struct Mount {
  std::string point;
  std::string type;     ///< such as "nfs4" or "fuse.glusterfs"
  std::string source;   ///< such as "nas:/export"
  std::string options;  ///< of the mount and of its file system, with a comma before and after each

  bool is_read_only() const { return options.contains(",ro,"); }
  /// The value of an option `name=value`. Empty: there is none.
  std::string option(const std::string& name) const;
};

/// Follows all symbolic links in an absolute path of the host, as far as it exists. Blocks while a
/// file system hangs.
std::string resolve(const AgentSettings& settings, const std::string& path);

/// The path by which the agent reaches a resolved path of the host.
inline std::string reach(const AgentSettings& settings, const std::string& resolved) {
  return settings.proc + "/1/root" + resolved;
}

/// All mounts, in the order in which they were made. Empty: the mount table is unreadable.
std::vector<Mount> all_mounts(const AgentSettings& settings);

/// The shared mounts that /etc/fstab should have made, and whose source is not mounted anywhere.
/// Does not block.
std::vector<std::string> unmade_mounts(const AgentSettings& settings);

/// The mount that has this resolved path. All fields are empty if the mount table is unreadable.
Mount mount_of(const AgentSettings& settings, const std::string& resolved);

/// True if libvirt knows this kind of file system to be shared.
bool is_shared_type(const Mount& mount);

/// True if libvirt migrates VMs with a disk at this resolved path: it knows the file system to be
/// shared, or `shared_filesystems` in qemu.conf says so.
bool is_shared(const AgentSettings& settings, const Mount& mount, const std::string& resolved);

/// See HostFacts::lockless_mounts. Does not block.
std::vector<std::string> lockless_mounts(const AgentSettings& settings);

/// True if this host's NFS server exports any folder.
bool has_exports(const AgentSettings& settings);

/// True if this host's NFS server exports a folder with this resolved path.
bool is_exported(const AgentSettings& settings, const std::string& resolved);

}  // namespace tools::agent
