// What the controller and an agent tell each other about the memory of guests.
// Source: design.md §13.
#pragma once

#include <algorithm>
#include <array>
#include <optional>
#include <string_view>
#include <vector>

#include "actors/base/ids.h"
#include "actors/base/units.h"
#include "reactor/time.h"

namespace actors::ports {

using namespace std::string_view_literals;

/// Part of a VM's sample.
struct GuestMemory {
  Kib need{};     ///< all that the guest cannot drop; 0: not known
  Kib balloon{};  ///< what nemuri has taken from it
  friend bool operator==(const GuestMemory&, const GuestMemory&) = default;
  static void fields(auto& archive, auto& self) {
    archive("need_kib", self.need)("balloon_kib", self.balloon);
  }
};

/// Part of a host's sample.
enum class MemoryPressure {
  none,
  stalls,    ///< Linux swaps, or programs wait for memory
  exhausted  ///< the agent has paused a VM, so that Linux kills none
};
constexpr auto names(MemoryPressure) {
  return std::array{"none"sv, "stalls"sv, "exhausted"sv};
}

enum class BalloonKind {
  none,  ///< the VM has none, or it would free no memory on the host
  plain,
  autodeflate  ///< the guest takes memory back before it kills a program
};
constexpr auto names(BalloonKind) {
  return std::array{"none"sv, "plain"sv, "autodeflate"sv};
}

/// What a QEMU may use beside its guest: libvirt.md §7.
inline constexpr Kib kQemuOverhead{100 << 10};

/// What a guest keeps above its need. oVirt also leaves a fifth.
inline Kib margin_for(Kib size, BalloonKind kind) {
  return std::max(size / 5, Kib{128 << 10}) / (kind == BalloonKind::autodeflate ? 2 : 1);
}

/// A host with balloons never gives this part of its RAM out, because a guest can take memory
/// without asking.
inline Kib safety_of(Kib ram) {
  return ram * 3 / 100;
}
/// This part stays free, too, until guests need it. VMs leave when half of it is reserved.
inline Kib growth_room_of(Kib ram) {
  return ram * 5 / 100;
}

/// libvirt does not say who has set a balloon. So each size that nemuri sets ends with this odd
/// number of pages, and people use whole MiB. The mark survives migrations and restarts of the
/// agent.
inline constexpr Kib kMib{1'024}, kOwnSizeMark{692};
inline bool is_own_size(Kib size) {
  return size.count % kMib.count == kOwnSizeMark.count;
}
/// Rounds up to such a size.
inline Kib own_size(Kib size) {
  return size + Kib{(kOwnSizeMark.count + kMib.count - size.count % kMib.count) % kMib.count};
}

/// Allows the agent to take memory from a guest.
struct Reservation {
  VmId vm{};
  Kib reserved{};  ///< it keeps this, unless another guest has less than its need and its margin
  Kib minimum{};   ///< it always keeps this
  BalloonKind balloon = BalloonKind::plain;
  bool leaves = false;  ///< it is about to migrate, and should have no more than `reserved`
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("reserved_kib", self.reserved)("minimum_kib", self.minimum);
    archive("balloon", self.balloon)("leaves", self.leaves);
  }
  friend bool operator==(const Reservation&, const Reservation&) = default;
};

/// A VM that will start on the host, or migrate to it.
struct Arrival {
  VmId vm{};
  Kib memory{};
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("memory_kib", self.memory);
  }
  friend bool operator==(const Arrival&, const Arrival&) = default;
};

struct MemoryPlan {
  static constexpr reactor::Duration kRepeat{60'000}, kLasts = 3 * kRepeat;
  Kib limit{};                        ///< for all VMs together, with their overhead
  Kib overhead{};                     ///< of each VM
  std::vector<Reservation> guests{};  ///< sorted by UUID
  std::vector<Arrival> arrivals{};
  std::vector<VmId> excluded{};  ///< the agent never pauses these VMs
  /// Of the VMs on the host. Linux does not count them as part of their processes.
  std::optional<Kib> huge_pages{};
  static void fields(auto& archive, auto& self) {
    archive("limit_kib", self.limit)("overhead_kib", self.overhead)("guests", self.guests);
    archive("arrivals", self.arrivals)("excluded", self.excluded)("huge_pages_kib",
                                                                  self.huge_pages);
  }
  friend bool operator==(const MemoryPlan&, const MemoryPlan&) = default;
};

}  // namespace actors::ports
