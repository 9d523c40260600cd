// The numbers by which `pack` decides. Each comment names the situation that needs the number.
// Behind a number stands the scenario of tests/scenarios, or the test, that reacts when it becomes
// several times larger or smaller. Where none stands, no such scenario is known.
// After a change, `tools/test sim` checks the goals of all scenarios. Source: planner.md.
#pragma once

#include "actors/base/units.h"
#include "reactor/time.h"

namespace actors::tuning {

using namespace std::chrono_literals;
using reactor::Duration;

// ---- Overloads.

/// A move that ends a shortage must pay within this time. A large VM stays during a short peak.
inline constexpr Duration kPeakHorizon = 5min;  // planetlab_equal
/// The same for peaks that repeat, such as those of cron jobs.
inline constexpr Duration kRepeatedPeakHorizon = 1h;  // planetlab_equal
/// The same for an overload that nothing cheaper has ended. Almost any move pays then.
inline constexpr Duration kLastResortHorizon = 12h;  // pack_test.cpp
/// An overload gets the last resort after this time, and a boot as last resort after twice as long.
inline constexpr Duration kShortPeak = 1min;  // huge_vm_short_peaks
/// A full host is overloaded at once if its vCPUs wait for this share of its CPU.
inline constexpr std::int64_t kWaitPct = 10;  // large_overload
/// So many moves may end an overload at once, although it may be a short peak.
inline constexpr std::size_t kMovesAtOnce = 2;  // planetlab_equal, huge_vm_short_peaks
/// An overload is expected to last as long again as it has so far, but at least for this time.
inline constexpr Duration kShortestOverload = 40s;  // large_overload, huge_vm
/// If earlier peaks of a host's VMs were shorter than kPeakHorizon, a move must pay within this
/// share of their mean length. The rest of the peak passes until the move has helped.
inline constexpr std::int64_t kUsualPeakPct = 50;  // paper_complex
/// A host's migrations may use this much of its CPU. That is no reason to move further VMs.
inline constexpr Mcores kMigrationCpu{500};  // paper_complex
/// A VM that is alone on its host moves only if it lacks this share of the host's CPU.
inline constexpr std::int64_t kLoneVmLackPct = 5;
/// An overload counts until the load has fallen by this part of the distance from the overload
/// limit to the admission limit. Otherwise it would return at once.
inline constexpr std::int64_t kHysteresisDivisor = 3;  // wakes_too_many
/// A move is useless if the VM takes more of the shortage along. Its gain may be noise.
inline constexpr std::int64_t kMaxMovedShortagePct = 75;  // planetlab_equal
/// VMs that come in exchange for a busy VM may need this share of its CPU.
inline constexpr std::int64_t kMaxExchangeCpuPct = 50;
/// A VM that lacks CPU prefers a host that takes it at once, unless that costs so much more.
inline constexpr Milliwatts kDelayPenalty{20'000};
/// The first sample after a VM has left still shows that VM and its migration. A search waits so
/// long.
inline constexpr Duration kMeasureAfterMove = 1500ms;  // pack_test.cpp
/// The pause between two searches for one overloaded host.
inline constexpr Duration kReliefInterval = 3s;  // desktops

// ---- Forecasts.

/// Nobody knows how much CPU the VMs of a saturated host want. If hosts boot slowly, nemuri wakes
/// this multiple of the estimated lack, because a second round of boots costs minutes.
inline constexpr std::int64_t kUnknownLackFactor = 3;  // morning, wakes_too_many
/// How much a shortage by chance counts if hosts wake within seconds. Most of it never happens.
inline constexpr std::int64_t kFastWakeRiskPct = 34;  // huge_vm, planetlab_equal
/// How much the peaks of the history count if hosts wake within seconds. nemuri can then relieve
/// each peak when it comes, and need not keep a host awake between them.
inline constexpr std::int64_t kFastWakePeakPct = 10;  // paper_complex, planetlab_equal
/// How much of a single peak is expected to return.
inline constexpr std::int64_t kSinglePeakPct = 25;  // huge_vm
/// Peaks have stopped if their pause exceeds this share of the longest earlier pause, plus slots.
inline constexpr std::int64_t kPeaksStoppedPct = 150;  // cron_peaks
inline constexpr std::int64_t kPeaksStoppedSlots = 2;
/// A peak in the first slots of a new history does not count, because the VMs boot then.
inline constexpr std::int64_t kBootSlots = 60;  // cron_slow_hosts
/// VMs leave before a peak only if its price exceeds this share of the host's idle power.
inline constexpr std::int64_t kRebalanceAboveIdlePct = 50;  // planetlab_equal
/// Load can grow by this share of a host's CPU without a reserve. It fits above the admission
/// limit.
inline constexpr std::int64_t kFreeGrowthPct = 10;  // poweroff_test.cpp
/// The largest reserve for growing load, so that one false host cannot keep all others awake.
inline constexpr std::int64_t kMaxGrowthHosts = 2;  // poweroff_test.cpp
/// A host wakes when the free CPU falls below this share of that reserve, so that it does not flap.
inline constexpr std::int64_t kGrowthWakePct = 50;
/// The hosts' first samples after a start are no growth.
inline constexpr Duration kGrowthWarmUp = 1min;

// ---- Migrations and drains.

/// Each migration costs a host's idle power for this time. It stands for the risk.
inline constexpr Duration kMigrationPenalty = 150s;  // cascade
/// So many VMs may be on their way to one host, unless `admission.tickets` is set.
inline constexpr std::int64_t kTickets = 8;  // large_overload
/// A drain must pay within this time, plus the time since the host's last arrival, up to a limit.
inline constexpr Duration kDrainHorizon = 1h;      // cascade
inline constexpr Duration kMaxHorizonBonus = 12h;  // desktops
/// A sleep and the next wake take this multiple of the wake's time.
inline constexpr std::int64_t kPowerCycleFactor = 2;  // huge_vm
/// A host replaces others if it uses less than this share of their power.
inline constexpr std::int64_t kEfficientHostPct = 90;  // morning
/// The drain of a full host ranks lower by this share, because its VMs may not fit elsewhere.
inline constexpr std::int64_t kFullHostDiscountPct = 50;  // planetlab_equal
/// A host that waits for a hold takes no VMs from a drain if it has so many VMs fewer, or this
/// share of the memory. Otherwise these VMs would soon move again.
inline constexpr std::int64_t kSmallerByVms = 2;       // huge_vm
inline constexpr std::int64_t kSmallerMemoryPct = 50;  // huge_vm_short_peaks
/// Costs within this step count as equal. Then the fullest host wins, so that others can be
/// emptied.
inline constexpr Milliwatts kCostStep{1'000};  // planetlab_equal

// ---- Local disks.

/// The wear of an SSD for each GiB that is written: 0.12 EUR for a TB, at 0.30 EUR for a kWh.
inline constexpr Millijoules kWearOfGib{1'500'000};
/// A VM is slow if its local disks are larger than this.
inline constexpr Kib kSlowDisks{2 << 20};
/// A shortage counts so many times on a host with mostly slow VMs, because it lasts for longer.
inline constexpr std::int64_t kSlowRiskFactor = 20;  // business_jul with local disks
/// kMaxHorizonBonus for a host with slow VMs. Their first copy may pay only after days.
inline constexpr Duration kMaxHorizonBonusForDisks = 168h;

// ---- Swap.

/// A VM prefers a host on which all guests fit into RAM, unless that costs so much more.
inline constexpr Milliwatts kSwapPenalty{5'000};
/// Hosts that stay on for another reason take VMs from hosts that swap after this time. A host that
/// has woken for a peak sleeps again before that.
inline constexpr Duration kSpreadMemoryAfter = 3h;
/// A slow drain ends if its VMs have had no place for this time.
inline constexpr Duration kSlowDrainGivesUp = 20min;

// ---- Reviews of the whole pool. After a start, their interval grows with the controller's age.

inline constexpr Duration kMinReviewInterval = 2s;           // planetlab_equal
inline constexpr Duration kMaxReviewInterval = 30s;          // morning
inline constexpr std::int64_t kReviewIntervalOfAgePct = 25;  // planetlab_equal
/// The next review waits until the moves of a drain show in the load.
inline constexpr Duration kSettleTimePerMove = 6s;  // planetlab_equal
inline constexpr Duration kMaxSettleTime = 2min;    // planetlab_equal
/// A VM asks to be consolidated with its first sample after its hold. A review waits for that.
inline constexpr Duration kRequestAfterHold = 2s;  // reconciler_guard_test.cpp
/// When a host with migrations is looked at again.
inline constexpr Duration kBusyHostInterval = 10s;  // morning

// ---- The effort of a search. Larger numbers cost CPU in large pools; see `tools/bench plan`.

/// How many of the most promising candidates get an exact cost.
inline constexpr std::size_t kTargetsTried = 3;  // seven_tries
inline constexpr std::size_t kGroupsTried = 6;
inline constexpr std::size_t kKindsTried = 4;
/// The best of so many hosts with room is good enough. Kubernetes does the same.
inline constexpr std::size_t kTargetsRated = 100;  // planetlab_equal
/// Drains that may fail: of the most promising hosts, and again of the others in turn.
inline constexpr std::size_t kDrainsTried = 3;  // planetlab_equal
/// One review empties this many hosts, or this share of them if that is more.
inline constexpr std::size_t kMaxDrains = 16;     // planetlab_equal
inline constexpr std::size_t kMaxDrainsPct = 10;  // planetlab_equal
/// A drain is not tried unless the other hosts have room for these shares of the host's load.
inline constexpr std::int64_t kMinRoomCpuPct = 50;     // morning
inline constexpr std::int64_t kMinRoomMemoryPct = 90;  // fragments

}  // namespace actors::tuning
