// Reads the counters of the host's VMs from libvirt, and keeps the list of VMs for the host info.
#pragma once

#include <libvirt/libvirt.h>

#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "actors/ports/facts.h"
#include "reactor/result.h"
#include "tools/agent/counters.h"

namespace tools::agent {

/// The counters of all active domains. Blocks for up to 30 s if the monitor of a domain hangs
/// (libvirt.md §3). Errors: unreachable; virGetLastError() has the reason.
reactor::Result<DomainList> read_counters(virConnectPtr connection);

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

}  // namespace tools::agent
