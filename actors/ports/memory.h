// What the controller and an agent tell each other about the memory of guests.
// Source: design.md §13; swap.md.
#pragma once

#include <array>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "actors/base/ids.h"
#include "actors/base/units.h"
#include "reactor/time.h"

namespace actors::ports {

using namespace std::string_view_literals;

inline constexpr Kib kMib{1'024};

/// What a QEMU may use beside its guest: libvirt.md §7.
inline constexpr Kib kQemuOverhead{100 << 10};

/// Part of a VM's sample.
struct GuestMemory {
  Kib need{};     ///< what the guest has used within `memory.cold_after`; 0: not measured
  Kib swapped{};  ///< what is in the host's swap, and not in its RAM
  friend bool operator==(const GuestMemory&, const GuestMemory&) = default;
  static void fields(auto& archive, auto& self) {
    archive("need_kib", self.need)("balloon_kib", self.swapped);  // stored keys never change
  }
};

/// Part of a host's sample.
enum class MemoryPressure {
  none,
  stalls,    ///< programs or guests wait for memory
  exhausted  ///< the agent has paused a VM, so that Linux kills none
};
constexpr auto names(MemoryPressure) {
  return std::array{"none"sv, "stalls"sv, "exhausted"sv};
}

/// An operator approves a swap area for the memory of guests by giving it this priority. So the
/// approval stands in /etc/fstab, and ends with the area.
inline constexpr std::int64_t kSwapPriority = 7'379;

/// The swap that a host has for its guests.
struct SwapSpace {
  Kib size{};     ///< without what other programs have there; 0: see `fault`
  Kib written{};  ///< by Linux to all swap areas, since the host's boot
  /// Why the host cannot use the swap that was approved. None: it can, or none was approved.
  std::optional<std::string> fault{};
  bool is_encrypted = false;
  friend bool operator==(const SwapSpace&, const SwapSpace&) = default;
  static void fields(auto& archive, auto& self) {
    archive("size_kib", self.size)("written_kib", self.written)("fault", self.fault);
    archive("is_encrypted", self.is_encrypted);
  }
};

/// The swap that lets a host use all of its RAM when each guest has half of its memory there.
inline Kib advised_swap(Kib ram) {
  return ram;
}

/// A host whose guests do not fit its RAM keeps this much of it free for those that grow.
inline Kib growth_room_of(Kib ram) {
  return ram * 3 / 100;
}

/// How much of one guest stays in RAM. minimum <= reserved <= goal <= the guest's size.
struct Reservation {
  VmId vm{};
  /// What the guest needs now, or more by its labels. If the host's RAM runs short, the agent takes
  /// all above this, and Linux takes from this last.
  Kib minimum{};
  Kib reserved{};  ///< the agent reads this much back from swap, if it is not in RAM
  Kib goal{};      ///< the agent moves what is above this to swap
  /// A migration reads all pages, so neither its page faults nor the sample say what it needs.
  bool leaves = false;
  static void fields(auto& archive, auto& self) {
    archive("vm", self.vm)("minimum_kib", self.minimum)("reserved_kib", self.reserved);
    archive("goal_kib", self.goal)("leaves", self.leaves);
  }
  friend bool operator==(const Reservation&, const Reservation&) = default;
};

/// The fields are optional, because a controller of another version sends other ones.
struct MemoryPlan {
  static constexpr reactor::Duration kRepeat{60'000}, kLasts = 10 * kRepeat;

  struct Reclaim {
    reactor::Duration cold_after{};
    std::vector<Reservation> guests{};  ///< sorted by UUID
    static void fields(auto& archive, auto& self) {
      archive("cold_after_ms", self.cold_after)("guests", self.guests);
    }
    friend bool operator==(const Reclaim&, const Reclaim&) = default;
  };

  std::optional<Reclaim> reclaim{};  ///< none: the agent measures no guest, and takes nothing
  /// If the host runs out of memory, the agent may pause all VMs but these. None: no VM.
  std::optional<std::vector<VmId>> excluded{};
  static void fields(auto& archive, auto& self) {
    archive("reclaim", self.reclaim)("excluded", self.excluded);
  }
  friend bool operator==(const MemoryPlan&, const MemoryPlan&) = default;
};

}  // namespace actors::ports
