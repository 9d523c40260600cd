// A cloud: software that manages the pool's VMs. It starts new VMs by itself, keeps its own books
// of each host's room, and is the only one who may migrate. Source: design.md §10.
//
// A call returns at once. Its `done` runs exactly once, on the loop, never from inside the call.
// All texts are for people, and name the cloud's parts in its own words.
#pragma once

#include <algorithm>

#include "actors/ports/migrator.h"

namespace actors::ports {

/// Room in the cloud's accounts. It follows the size of VMs, not their load.
struct Allocation {
  std::int64_t vcpus = 0;
  Kib memory{};
  std::int64_t disk_gib = 0;

  bool fits_in(const Allocation& room) const {
    return vcpus <= room.vcpus && memory <= room.memory && disk_gib <= room.disk_gib;
  }
  /// How many VMs of this size fit into `room`, but at most `max`.
  std::int64_t times_in(const Allocation& room, std::int64_t max) const {
    if (!fits_in(room)) return 0;
    const auto times = [&](std::int64_t own, std::int64_t all) {
      return own > 0 ? all / own : max;
    };
    return std::min({max, times(vcpus, room.vcpus), times(memory.count, room.memory.count),
                     times(disk_gib, room.disk_gib)});
  }
  friend Allocation operator+(const Allocation& a, const Allocation& b) {
    return {a.vcpus + b.vcpus, a.memory + b.memory, a.disk_gib + b.disk_gib};
  }
  /// Can be negative.
  friend Allocation operator-(const Allocation& a, const Allocation& b) {
    return {a.vcpus - b.vcpus, {a.memory.count - b.memory.count}, a.disk_gib - b.disk_gib};
  }
  friend bool operator==(const Allocation&, const Allocation&) = default;
  static void fields(auto& archive, auto& self) {
    archive("vcpus", self.vcpus)("memory_kib", self.memory)("disk_gib", self.disk_gib);
  }
};

/// A user of the cloud has asked for a new VM.
struct Creation {
  VmId vm{};
  reactor::Duration at{};  ///< by the cloud's clock, since 1970
  Allocation size{};
  std::optional<HostId> host{};  ///< none: it is on no host; empty: on one outside the pool
  bool failed = false;
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("at_ms", self.at)("size", self.size)("host", self.host);
    archive("failed", self.failed);
  }
};

struct CloudVm {
  VmId vm;
  Allocation size{};
  std::string pinned{};      ///< why the cloud would not migrate it now; empty: it would
  std::string group{};       ///< its anti-affinity group; empty: it has none
  std::int64_t at_most = 0;  ///< VMs of `group` on one host
  friend bool operator==(const CloudVm&, const CloudVm&) = default;
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("size", self.size)("pinned", self.pinned)("group", self.group);
    archive("at_most", self.at_most);
  }
};

/// Whether the cloud puts VMs on a host.
enum class Scheduling {
  open,
  cordoned,  ///< no, because nemuri has asked for that
  down,      ///< no, because the cloud's services on the host do not work
  closed     ///< no, for another reason. nemuri must not change that
};
constexpr auto names(Scheduling) {
  return std::array{"open"sv, "cordoned"sv, "down"sv, "closed"sv};
}

struct CloudHost {
  HostId host;
  Scheduling scheduling = Scheduling::closed;
  std::string why_closed{};  ///< if it is `down` or `closed`
  std::string duty{};      ///< why the cloud needs it even without running VMs; empty: it does not
  std::string zone{};      ///< VMs move only between hosts of one zone
  bool allocated = false;  ///< the books have something on it, perhaps a VM that does not run yet
  Allocation capacity{};
  Allocation free{};           ///< a migrating VM takes room on both its hosts
  Allocation largest_vm{};     ///< that users can start there
  std::vector<CloudVm> vms{};  ///< sorted; also those that do not run
  friend bool operator==(const CloudHost&, const CloudHost&) = default;
  static void fields(auto& archive, auto& self) {
    archive("host", self.host)("scheduling", self.scheduling)("why_closed", self.why_closed);
    archive("duty", self.duty)("zone", self.zone)("allocated", self.allocated)("free", self.free);
    archive("capacity", self.capacity)("largest_vm", self.largest_vm)("vms", self.vms);
  }
};

struct CloudReading {
  std::vector<CloudHost> hosts{};
  reactor::Duration time{};           ///< by the cloud's clock, since 1970
  std::vector<Creation> creations{};  ///< of all VMs that are not deleted
};

class Cloud : public Migrator {
 public:
  /// Gives one CloudHost for each of `hosts`. A host that the cloud does not know is `closed`.
  /// Errors: unreachable, refused, malformed.
  virtual void read(std::vector<HostId> hosts, Done<CloudReading> done) = 0;

  /// Makes the host `cordoned`, or `open` again. It opens only after the cloud has heard from the
  /// host during this call, which can take a minute. Errors: busy (the host is not ready), refused
  /// (somebody else has closed it), unreachable, outcome_unknown.
  virtual void cordon(const HostId& host, bool on, Done<reactor::Unit> done) = 0;
};

}  // namespace actors::ports
