// Reads the counters and the inventory of the host's VMs from libvirt. The inventory lists each
// VM's properties and, if it cannot migrate, the reason. The agent sends it with its hello.
#pragma once

#include <libvirt/libvirt.h>

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "actors/ports/facts.h"
#include "drivers/agent/counters.h"
#include "reactor/result.h"

namespace drivers::agent {

/// The counters of all active domains. Blocks for up to 30 s if the monitor of a domain hangs
/// (libvirt.md §3). Errors: unreachable; virGetLastError() has the reason.
reactor::Result<DomainList> read_counters(virConnectPtr connection);

/// Returns true if a path is on shared storage.
using IsShared = std::function<bool(const std::string& path)>;

/// Builds a VM's inventory entry from its domain XML. Checks only what this host can know. The
/// controller checks whether another host can run the VM (actors/migration/preflight.h). None: the
/// text is not a domain XML with a name and a UUID.
std::optional<actors::ports::InventoryVm> read_inventory(std::string_view xml,
                                                         const IsShared& is_shared);

/// Returns why the definition for the next start ties the VM to this host. A migration also moves
/// this definition, but libvirt checks only that the target has the files of the running VM.
std::optional<std::string> why_next_start_ties(std::string_view running, std::string_view next,
                                               const IsShared& is_shared);

/// True if the path is on NFS, CIFS, Ceph, GFS2, OCFS2, GPFS, Lustre, 9P or FUSE (GlusterFS).
/// Blocks while the file system hangs.
bool on_network_file_system(const std::string& path);

/// Decides when to read the inventory again.
///
/// libvirt's bulk statistics show each second which domains there are. They do not show everything,
/// for example a new device. So the inventory is also read again at a fixed interval. Pure.
class InventoryWatch {
 public:
  explicit InventoryWatch(reactor::Duration every) : every_(every) {}

  /// Returns true if the inventory must be read now. Then call put().
  bool due(reactor::Instant now, const DomainList& domains);

  /// Returns true if the inventory has changed, or is the first one.
  bool put(std::vector<actors::ports::InventoryVm> inventory);

  bool known() const { return known_; }
  const std::vector<actors::ports::InventoryVm>& inventory() const { return inventory_; }

 private:
  using Mark = std::tuple<actors::VmId, std::string, std::int32_t, actors::Kib>;

  reactor::Duration every_;
  bool known_ = false;
  std::vector<actors::ports::InventoryVm> inventory_;
  /// The domains that existed when due() asked for a read. The read may miss newer domains.
  std::optional<std::vector<Mark>> asked_;
  std::vector<Mark> put_;  ///< the domains that the last read surely saw
  reactor::Instant put_at_{}, now_{};
};

}  // namespace drivers::agent
