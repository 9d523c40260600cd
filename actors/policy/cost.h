// The one cost that `pack` weighs: power, CPU that VMs lack, and migrations, all in units of
// energy. Integers only, so that a replay gets the same result on every machine. Source:
// docs/planner.md.
#pragma once

#include "actors/policy/cluster_view.h"

namespace actors {

struct Cost {
  std::int64_t power = 0;       ///< mW
  std::int64_t shortage = 0;    ///< mW; the price of the CPU that VMs lack or may lack
  std::int64_t migrations = 0;  ///< mJ

  std::int64_t milliwatts() const { return power + shortage; }
  /// Millijoules, if the load stays for this time.
  std::int64_t over(Duration horizon) const {
    return milliwatts() * (horizon.count() / 1'000) + migrations;
  }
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

class CostModel {
 public:
  CostModel(ClusterView& cluster, Shortage shortage);
  Shortage shortage() const { return shortage_; }

  /// The cost of a host above its idle power. `times`: 1 adds `vms` to the host, -1 takes them
  /// away.
  Cost of(const HostView& host, std::span<VmView* const> vms = {}, std::int64_t times = 1) const;
  /// Like of(), but fast: it does not look for peaks that repeat.
  std::int64_t estimate(const HostView& host, const CpuDemand& cpu) const;
  /// The peaks above the overload limit that the host's VMs have had together.
  Peaks peaks(const HostView& host) const;
  /// What the host uses more if it is on and idle, in mW.
  static std::int64_t to_keep_on(const HostView& host);
  /// In mJ.
  std::int64_t migration(const VmView& vm) const;

 private:
  Cost smooth(const HostView& host, const CpuDemand& cpu) const;
  Mcores overload_limit(const HostView& host) const;
  std::int64_t price(std::int64_t lacking_mcores) const;

  ClusterView& cluster_;
  Shortage shortage_;
  std::int64_t core_ = 0;        ///< mW for each core that VMs lack
  std::int64_t risk_pct_ = 100;  ///< how much a shortage counts that may come by chance
  std::int64_t idle_ = 0;        ///< mW of an average host
};

}  // namespace actors
