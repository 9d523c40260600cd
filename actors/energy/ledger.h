// The ledger: adds up power readings to energy, and records what the energy was spent on.
//
// Power is assumed to change linearly between two readings (trapezoid). If two readings are more
// than `max_gap` apart, the time between them counts as not covered, and no energy is booked
// for it. Every millijoule is booked to one cause, so the sum of all causes is the measured energy.
// Source: paper §II-A, §III-B.2; design.md §2 "ledger".
#pragma once

#include <span>
#include <string>

#include "actors/base/fields.h"
#include "actors/base/units.h"
#include "actors/ports/energy.h"

namespace actors {

using reactor::Duration;

/// Millijoules and the time they were measured in. At 1 MW, the sums overflow after 290 years.
struct Energy {
  std::array<std::int64_t, kCauses> mj{};  ///< by Cause
  Duration covered{};                      ///< time between readings, without long gaps

  std::int64_t of(Cause cause) const { return mj[static_cast<std::size_t>(cause)]; }
  std::int64_t total_mj() const;
  Energy& operator+=(const Energy& other);
};

/// CPU of one VM between two readings.
struct VmShare {
  VmId vm;
  Mcores cpu;
};

/// What the host or switch did since the last reading.
struct Doing {
  /// `idle`: the host is awake, so its energy is split by cause. Any other cause gets all energy.
  Cause state = Cause::idle;
  std::int64_t idle_mw = 0;        ///< its power when awake without load
  std::int64_t migration_mw = 0;   ///< the part of its power that migrations use
  Mcores own{};                    ///< CPU used by the host itself
  std::span<const VmShare> vms{};  ///< its VMs, in any order
};

/// The energy of one host or switch.
class Account {
 public:
  /// `max_gap`: 1 ms to 10 min.
  explicit Account(Duration max_gap);

  /// Books the energy used since the last reading. Returns false and books nothing if the reading
  /// is negative, above 1 MW, or not newer than the last one.
  bool book(reactor::Instant t, std::int64_t milliwatts, const Doing& doing);
  /// Books the last reading again, as if nothing had changed until `t`.
  void extend(reactor::Instant t, Cause state);

  const Energy& energy() const { return energy_; }
  struct VmEnergy {
    VmId vm;
    std::int64_t mj = 0;
  };
  /// The energy booked to each VM, sorted by VM. The sum is energy().of(Cause::vms).
  const std::vector<VmEnergy>& vms() const { return vms_; }
  /// Resets the sums of the VMs, so that VMs that are gone use no memory.
  void forget_vms() { vms_.clear(); }

 private:
  std::int64_t integrate(Duration time, std::int64_t milliwatts);
  void split(std::int64_t mj, Duration time, const Doing& doing);
  void share_out(std::int64_t mj, const Doing& doing);
  void add(Cause cause, std::int64_t mj) { energy_.mj[static_cast<std::size_t>(cause)] += mj; }
  void add(const VmId& vm, std::int64_t mj);

  Duration max_gap_{};
  bool read_ = false;  ///< t_ and milliwatts_ hold a reading
  reactor::Instant t_{};
  std::int64_t milliwatts_ = 0;
  std::int64_t rest_ = 0;  ///< remainder below a millijoule, in half microjoules
  Energy energy_;
  std::vector<VmEnergy> vms_;
};

}  // namespace actors
