// Decides when the memory of a host's guests goes to swap, and when it comes back.
//
// The controller's plan says how much of each guest stays in RAM. The agent takes the rest slowly,
// because Linux needs time to tell cold pages from hot ones. A guest that waits for its pages gets
// memory back at once, whatever the plan says. Without a plan, the agent takes nothing, and gives
// back what fits. The agent and the simulator both use this class. Pure. Source: swap.md.
#pragma once

#include <map>

#include "actors/agent/guest_reading.h"

namespace actors::agent {

struct SwapAction {
  enum class Kind {
    swap_out,  ///< let Linux move `amount` of the guest's coldest pages to swap
    swap_in,   ///< read `amount` back; first the pages that have left last
  };
  Kind kind;
  VmId vm;
  Kib amount;
};
using SwapActions = std::vector<SwapAction>;

class Reclaimer {
 public:
  void follow(reactor::Instant now, std::optional<ports::MemoryPlan::Reclaim> plan);
  /// Call this each second while a guest waits for swap, and otherwise at least each kTakeEvery.
  SwapActions step(reactor::Instant now, const HostMemory& host, const GuestReadings& guests);
  static constexpr reactor::Duration kTakeEvery{10'000};

  /// Null: the plan does not name the VM.
  const ports::Reservation* reservation_of(const VmId& vm) const;
  /// The time for a PageSample of this guest. None: it must have no sample now.
  std::optional<reactor::Duration> cold_after(const GuestReading& guest) const;
  /// The need for the controller: the guest's `sampled` need, or more if it has waited for long.
  Kib need_of(const VmId& vm, Kib sampled) const;
  /// True if a guest has had to wait too long within the last seconds.
  bool has_pressure() const { return now_ < pressure_until_; }
  bool has_plan() const { return plan_.has_value(); }

 private:
  struct Guest {
    std::int64_t stall_us = 0;   ///< of the last reading
    std::int64_t debt_us = 0;    ///< its recent waits; see follow_stalls()
    Kib floor{};                 ///< stays in RAM until `floor_until`, because the guest has waited
    reactor::Duration waited{};  ///< beyond its allowance, since it has had a floor
    reactor::Instant floor_until{}, taken_at{}, seen_at{};
  };

  void follow_stalls(Guest& guest, const GuestReading& reading, reactor::Duration passed);
  Kib to_take(Guest& guest, const GuestReading& reading, bool hurries) const;

  std::optional<ports::MemoryPlan::Reclaim> plan_;
  reactor::Instant now_{}, plan_until_{}, pressure_until_{};
  reactor::Duration cold_after_ = std::chrono::hours{1};  ///< of the last plan
  std::map<VmId, Guest> guests_;
};

}  // namespace actors::agent
