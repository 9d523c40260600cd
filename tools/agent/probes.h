// Finds the status of one resource on this host (actors/ports/probe.h).
//
// These functions block, perhaps for ever. Prober gives them a time limit. They write to no file,
// and leave `resource` in their result empty.
#pragma once

#include <libvirt/libvirt.h>

#include "actors/ports/probe.h"
#include "tools/agent/agent_settings.h"

namespace tools::agent {

using actors::ports::Condition;
using actors::ports::Resource;
using actors::ports::ResourceStatus;

struct RegularFile {
  std::string path;  ///< on the host, without links
  std::uint64_t inode = 0;
  std::int64_t bytes = 0;
};

struct Probed {
  ResourceStatus status{};
  std::optional<RegularFile> file{};
  /// Set for a read-only local file, whose identity must come from digest_of(). It changes whenever
  /// the file does.
  std::string version{};
  bool needed_new_connection = false;  ///< the given one has lost one of libvirt's daemons
  reactor::Duration installed{};       ///< for firmware: when its newest file came, since 1970
  std::vector<std::string> names{};    ///< for a folder: what is in it
  std::optional<actors::Kib> room{};   ///< for a folder: as in actors::ports::DiskRoom
  actors::ports::LocalDisks local{};   ///< for a local file or device
  bool is_gone = false;                ///< the server has lost the file that this host has cached
};

inline Probed found(Condition condition, std::string detail = {}) {
  return {{.condition = condition, .detail = std::move(detail)}};
}

// probe_files.cpp
Probed probe_path(const AgentSettings& settings, const Resource& path);
/// `file.id` is the path of a file or a block device.
Probed probe_file(const AgentSettings& settings, const Resource& file);
Probed probe_firmware(const AgentSettings& settings, const Resource& firmware);
/// Reads the file, and gives its SHA-256 as identity.
Probed digest_of(const AgentSettings& settings, const RegularFile& copy);
/// The paths below a qcow2 image, nearest first. The list ends at a file that cannot be read, and
/// before a network disk.
std::vector<std::string> backing_files_of(const AgentSettings& settings, std::string image);

// probe_devices.cpp
Probed probe_block_device(const AgentSettings& settings, dev_t device, bool writable);
Probed probe_interface(const AgentSettings& settings, const std::string& name);
Probed probe_servers(const std::string& list);

// probe_libvirt.cpp
/// Refreshes the storage pool if it does not know the volume yet.
Probed probe_volume(const AgentSettings& settings, virConnectPtr libvirt, const Resource& volume);
Probed probe_network(const AgentSettings& settings, virConnectPtr libvirt, const std::string& name);
Probed probe_secret(virConnectPtr libvirt, const std::string& id);
Probed probe_security_driver(virConnectPtr libvirt, const std::string& name);
Probed probe_filter(virConnectPtr libvirt, const std::string& name);

}  // namespace tools::agent
