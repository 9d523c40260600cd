// The one cost that `pack` weighs: power, CPU that VMs lack, and migrations, all in units of
// energy. Integers only, so that a replay gets the same result on every machine. Source:
// docs/planner.md.
#pragma once

#include "actors/policy/cluster_view.h"
#include "actors/policy/tuning.h"

namespace actors {

struct Cost {
  Milliwatts power{};
  Milliwatts shortage{};  ///< the price of the CPU that VMs lack or may lack
  Millijoules migrations{};

  Milliwatts rate() const { return power + shortage; }
  /// The sum, if the load stays for this time.
  Millijoules over(Duration horizon) const { return rate() * horizon + migrations; }
  /// For a change of the cost.
  bool pays_within(Duration horizon) const { return over(horizon) < Millijoules{}; }
  Cost operator+(const Cost& other) const {
    return {power + other.power, shortage + other.shortage, migrations + other.migrations};
  }
  Cost operator-(const Cost& other) const {
    return {power - other.power, shortage - other.shortage, migrations - other.migrations};
  }
};

/// Which shortage counts.
enum class Shortage {
  present,   ///< what VMs lack now
  expected,  ///< what their history lets us expect
  both
};

/// The times in which a series was above a limit.
struct Peaks {
  Mcores expected;      ///< the load above the limit that they let us expect, on average
  Mcores possible;      ///< the same for a single peak that may return
  bool repeat = false;  ///< they come again and again, and have not stopped
  bool ended = false;   ///< at least one is over
};
Peaks peaks_of(const Series& series, Mcores limit);
/// The mean length of the peaks above the limit that have ended. None: there was no such peak.
std::optional<Duration> usual_peak_length(const Series& series, Mcores limit);

class CostModel {
 public:
  CostModel(ClusterView& cluster, Shortage shortage);
  Shortage shortage() const { return shortage_; }

  /// The cost of a host above its idle power. `times`: 1 adds `vms` to the host, -1 takes them
  /// away.
  Cost of(const HostView& host, std::span<VmView* const> vms = {}, std::int64_t times = 1) const;
  /// Like of(), but fast: it does not look for peaks that repeat.
  Milliwatts estimate(const HostView& host, const CpuDemand& cpu) const;
  /// The peaks above the overload limit that the host's VMs have had together.
  Peaks peaks(const HostView& host) const;
  /// How much more the host uses if it is on and idle, instead of asleep.
  static Milliwatts to_keep_on(const HostView& host);
  /// Includes the CPU that the VM's host lacks until the VM has left.
  Millijoules migration(const VmView& vm) const;
  /// How much more that costs to this host, because it has no old copy of the VM's local disks.
  Millijoules surcharge(const VmView& vm, const HostView& to) const;
  /// Only the part that every migration has.
  Millijoules migration(Duration takes) const;
  /// True if an empty host is worth its idle power, even if it saves only one boot a day.
  bool spare_pays(const HostView& spare) const;

 private:
  Cost smooth(const HostView& host, const CpuDemand& cpu) const;
  Millijoules of_disks(const Transfer& transfer) const;
  Mcores overload_limit(const HostView& host) const;
  Milliwatts price(std::int64_t lacking_mcores) const;

  ClusterView& cluster_;
  Shortage shortage_;
  Milliwatts core_;              ///< the price of each core that VMs lack
  std::int64_t risk_pct_ = 100;  ///< how much a shortage counts that may come by chance
  std::int64_t peak_pct_ = 100;  ///< how much the peaks count that repeat
  Milliwatts idle_;              ///< of an average host
};

}  // namespace actors
