// Asks libvirt about the host's VMs, and keeps the list of VMs for the host info.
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
#include "tools/agent/io_counters.h"

namespace tools::agent {

/// All active domains, without what their processes and guests say. Asks no QEMU. Errors:
/// unreachable; virGetLastError() has the reason.
reactor::Result<DomainList> read_domains(virConnectPtr connection);

/// What only the QEMU of a domain knows.
struct GuestFigures {
  actors::VmId vm;
  IoCounters io{};
};
/// Blocks for as long as the domain's QEMU hangs (libvirt.md §3). Errors: refused.
reactor::Result<GuestFigures> read_guest(virDomainPtr domain);

/// Decides when to read the inventory again: at once if the list of domains differs, and else at an
/// interval. A reading takes some milliseconds for each VM, so on a host with many VMs the interval
/// is longer, unless libvirt has changed a domain. Pure.
class InventoryWatch {
 public:
  explicit InventoryWatch(reactor::Duration every) : every_(every) {}

  void note_change() { has_changed_ = true; }
  /// By how much the intervals are longer on this host.
  std::int64_t stretch() const { return std::clamp<std::int64_t>(std::ssize(put_) / 5, 1, 10); }

  /// Returns true if the inventory must be read now. Then call put().
  bool due(reactor::Instant now, const DomainList& domains);

  /// Returns true if the inventory has changed, or is the first one. An incomplete inventory is due
  /// again as soon as libvirt changes a domain, as it does at the end of a start or a migration.
  bool put(std::vector<actors::ports::InventoryVm> inventory, bool is_complete = true);

  bool known() const { return known_; }
  const std::vector<actors::ports::InventoryVm>& inventory() const { return inventory_; }

 private:
  using Mark = std::tuple<actors::VmId, std::string, std::int32_t, actors::Kib>;

  reactor::Duration every_;
  bool known_ = false, has_changed_ = false, is_complete_ = true;
  std::vector<actors::ports::InventoryVm> inventory_;
  /// The domains that existed when due() asked for a read. The read may miss newer domains.
  std::optional<std::vector<Mark>> asked_;
  std::vector<Mark> put_;  ///< the domains that the last read surely saw
  reactor::Instant put_at_{}, now_{};
};

}  // namespace tools::agent
