// How one host sleeps, and how long that takes. The profile is derived from conf.yaml, the facts of
// the host's agent and the measured times, so a slow host needs no setting. Pure.
// Source: design.md §7.
#pragma once

#include "actors/messages/host_record.h"

namespace actors {

inline constexpr Duration kSlowWake{30'000};

struct PowerProfile {
  ports::SleepMode mode = ports::SleepMode::suspend;
  bool may_sleep = true;
  SuspendCheck verify = SuspendCheck::none;
  std::vector<std::string> wake_methods;  ///< as in HostConfig; empty: nemuri does not wake it
  Duration down_takes{}, up_takes{};      ///< the median; before the first measurement, a guess
  Duration down_timeout{}, up_timeout{};
  Duration max_sleep{};   ///< its own clock wakes it after this time; 0: never
  Duration pays_after{};  ///< a shorter sleep does not pay for its shutdown and boot
  /// When `power.max_cycles_per_day` allows the next sleep. None: it allows one now.
  std::optional<reactor::Instant> next_cycle_at;

  bool powers_off() const { return mode == ports::SleepMode::poweroff; }
  /// True if the power state shows how far a shutdown or a boot has come.
  bool is_watched() const { return powers_off() && verify != SuspendCheck::none; }
  /// True if VMs would suffer while they wait for this host to wake.
  bool is_slow() const;

  static void fields(auto& archive, auto& self) {
    archive("mode", self.mode)("may_sleep", self.may_sleep)("verify", self.verify);
    archive("wake_methods", self.wake_methods)("down_takes_ms", self.down_takes);
    archive("up_takes_ms", self.up_takes)("down_timeout_ms", self.down_timeout);
    archive("up_timeout_ms", self.up_timeout)("pays_after_ms", self.pays_after);
    archive("next_cycle_at", self.next_cycle_at)("max_sleep_ms", self.max_sleep);
  }
};

/// The mode that conf.yaml chooses. By default it is `suspend`, unless the host has no S3.
ports::SleepMode sleep_mode(const HostConfig& config, const ports::HostFacts& facts);
/// For people, after the name of the host: "sleeps by poweroff, because it has no S3".
std::string how_it_sleeps(const HostConfig& config, const PowerSettings& settings,
                          const ports::HostFacts& facts);
/// For people: the advice about `facts.services`.
std::string what_sleep_stops(const ports::HostFacts& facts);

/// The record must be for the host's present mode: see HostRecord::set_sleep_mode().
PowerProfile power_profile(reactor::Instant now, const HostConfig& config, const HostRecord& record,
                           const PowerSettings& settings);

}  // namespace actors
