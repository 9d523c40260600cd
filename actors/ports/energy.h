// The causes of energy use, and the records that are saved for each minute.
#pragma once

#include <array>
#include <cstdint>

#include "actors/base/ids.h"
#include "reactor/time.h"

namespace actors {

enum class Cause {
  vms,         ///< running VMs: their share of the power above idle, split by CPU use
  idle,        ///< awake hosts: idle power, and the CPU use outside of VMs
  sleep,       ///< hosts in S3 or off
  transition,  ///< hosts that fall asleep or wake
  migration,   ///< what migrations draw at both ends
  network      ///< switches
};
constexpr auto names(Cause) {
  using namespace std::string_view_literals;
  return std::array{"vms"sv, "idle"sv, "sleep"sv, "transition"sv, "migration"sv, "network"sv};
}
inline constexpr std::size_t kCauses = names(Cause{}).size();

namespace ports {

/// The energy used, in joules, and two estimates for the same load to compare it with.
struct Joules {
  std::array<std::int64_t, kCauses> used{};  ///< by Cause
  std::int64_t all_awake = 0;                ///< energy if no host ever slept
  std::int64_t ideal = 0;       ///< energy if only as many hosts were awake as the CPU load needs
  std::int64_t covered_ms = 0;  ///< the time for which the energy is known
  std::int64_t metered_ms = 0;  ///< the part of `covered_ms` that a meter measured
  std::int64_t busy_ms = 0;     ///< CPU use, as time with all cores of the host busy
  std::int64_t waited_ms = 0;   ///< time that VMs waited for CPU, summed over their vCPUs
  std::int64_t swap_written_kib = 0;  ///< by a host that has swap for guests
  std::int64_t asleep_ms = 0;         ///< the part of `covered_ms` in which the host slept
  std::int64_t moves = 0;             ///< complete migrations away from the host

  std::int64_t of(Cause cause) const { return used[static_cast<std::size_t>(cause)]; }
  std::int64_t total() const {
    std::int64_t sum = 0;
    for (const std::int64_t part : used)
      sum += part;
    return sum;
  }
  Joules& operator+=(const Joules& other) { return add(other, 1); }
  Joules& operator-=(const Joules& other) { return add(other, -1); }

 private:
  Joules& add(const Joules& other, std::int64_t sign) {
    for (std::size_t i = 0; i < kCauses; ++i)
      used[i] += sign * other.used[i];
    all_awake += sign * other.all_awake;
    ideal += sign * other.ideal;
    covered_ms += sign * other.covered_ms;
    metered_ms += sign * other.metered_ms;
    busy_ms += sign * other.busy_ms;
    waited_ms += sign * other.waited_ms;
    swap_written_kib += sign * other.swap_written_kib;
    asleep_ms += sign * other.asleep_ms;
    moves += sign * other.moves;
    return *this;
  }
};

/// The energy of one host in one minute, or of one VM in one hour.
struct EnergyEntry {
  reactor::Duration at{};  ///< start of the minute or hour, since 1970
  std::string name;
  Joules joules;
  bool counts_moves = true;  ///< false: the release that wrote it did not count `Joules::moves`
};

}  // namespace ports

}  // namespace actors
