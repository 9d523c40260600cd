// What nemuri remembers of a host across its own restarts: how it sleeps and wakes,
// which machine it is, and whether it is in maintenance.
//
// A wake begins with the first request. It ends when the agent sends its info, or nemuri gives up.
// Redis keeps the record (actors/ports/store.h). Pure.
#pragma once

#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "actors/inventory/inventory.h"
#include "actors/messages/swap_writes.h"
#include "actors/ports/host_wake.h"
#include "actors/settings.h"

namespace actors {

/// Keeps the last 32 durations.
class RecentTimes {
 public:
  void add(Duration took);
  std::size_t size() const { return took_.size(); }
  /// Percentile of the durations (nearest rank); none: there are none yet.
  std::optional<Duration> percentile(std::int64_t pct) const;

  static void fields(auto& archive, auto& self) { archive("took_ms", self.took_); }

 private:
  std::vector<Duration> took_;  ///< newest last
};

struct WakeMethodRecord {
  std::string name;
  std::int64_t tried = 0, woke = 0;  ///< how often this method was tried, and how often it worked
  RecentTimes took;                  ///< from the method's first request to the host info
  static void fields(auto& archive, auto& self) {
    archive("name", self.name)("tried", self.tried)("woke", self.woke)("took", self.took);
  }
};

/// The highest value of `power.max_cycles_per_day`.
inline constexpr std::int64_t kMaxCyclesPerDay = 48;

/// What nemuri last knew for certain about a host's power. A later controller needs it to tell who
/// took the host down, because the agent's last report can be lost or overwritten.
enum class LastPower {
  unknown,
  on,            ///< its agent and its libvirt answered
  asleep,        ///< nemuri told it to sleep, or found it asleep
  may_be_on,     ///< nemuri tried to wake it or failed to suspend it; its agent may be dead
  switched_off,  ///< a person stopped its agent or switched it off, or it went off by itself
};
constexpr auto names(LastPower) {
  return std::array{"unknown"sv, "on"sv, "asleep"sv, "may_be_on"sv, "switched_off"sv};
}

class HostRecord {
 public:
  /// A new mode forgets the measured times and the result of the wake test.
  void set_sleep_mode(ports::SleepMode mode);
  ports::SleepMode sleep_mode() const { return mode_.value_or(ports::SleepMode::suspend); }
  /// Counts a power cycle: the agent has announced that the host goes down.
  void went_down(reactor::Instant now);
  /// Records a sleep. No `took`: nothing showed how long the host needed.
  void slept(std::optional<Duration> took);
  /// When the host has gone down fewer than `limit` times within a day. None: now, or `limit` is 0.
  std::optional<reactor::Instant> next_cycle_at(reactor::Instant now, std::int64_t limit) const;
  /// Whether the host's clock can switch it on. None: not tested.
  std::optional<bool> alarm_works() const { return alarm_works_; }
  void set_alarm_works(std::optional<bool> works) { alarm_works_ = works; }

  /// Records a successful wake. `method`: index of the one that worked; earlier methods
  /// failed. `proves`: the host has really slept, so the wake counts for proven().
  void woke(reactor::Instant now, const HostConfig& config, std::int64_t method, Duration took,
            Duration by_method, bool proves);
  /// Records a failed wake. The methods up to `method` count as tried.
  void failed(const HostConfig& config, std::int64_t method);

  LastPower last_power() const { return last_power_.value_or(LastPower::unknown); }
  void set_last_power(LastPower power) { last_power_ = power; }

  /// True from `nemuri recover HOST` until the host answers again. It counts as empty meanwhile.
  bool is_dead() const { return dead_.value_or(false); }
  void set_dead(bool dead) { dead_ = dead; }

  /// Whether the BMC said "on" when the host last answered. None: it was not read in this boot.
  /// A boot does not repair a BMC, so "false" lasts until a reading is right.
  std::optional<bool> bmc_is_right() const {
    return bmc_boot_ == boot_ || bmc_is_right_ == false ? bmc_is_right_ : std::nullopt;
  }
  bool doubts_bmc() const { return bmc_is_right() == false; }
  void check_bmc(bool is_right) {
    bmc_boot_ = boot_;
    bmc_is_right_ = is_right;
  }
  /// The address and UUID of the BMC that has proved that it belongs to this host. None: no BMC
  /// has.
  const std::optional<std::string>& proven_bmc() const { return proven_bmc_; }
  void set_proven_bmc(std::optional<std::string> bmc) { proven_bmc_ = std::move(bmc); }
  bool trusts_bmc() const { return bmc_is_right() == true && proven_bmc_; }

  /// An operator works on the host: no VM moves there, and nemuri neither wakes nor suspends it.
  void maintain(bool on, std::optional<reactor::Instant> until) {
    maintenance_ = on;
    maintenance_until_ = until;
  }
  bool in_maintenance() const { return maintenance_.value_or(false); }
  /// When the maintenance ends by itself. None: it lasts until an operator ends it.
  std::optional<reactor::Instant> maintenance_until() const { return maintenance_until_; }

  /// The last VMs that have left the host, newest last. After a boot it must be fit for them.
  std::span<const VmId> probe_vms() const;
  void add_probe_vm(const VmId& vm);

  /// The host's services that other machines need.
  void serve(std::string duties) { duties_ = std::move(duties); }
  std::string duties() const { return duties_.value_or(std::string{}); }

  /// The machine that nemuri last reached under this host's name; empty: not known.
  void set_machine(std::string machine) { machine_ = std::move(machine); }
  std::string machine() const { return machine_.value_or(std::string{}); }
  /// The boot in the last host info of the host's agent; none: not known.
  void booted(BootId boot) { boot_ = std::move(boot); }
  const std::optional<BootId>& boot() const { return boot_; }

  SwapWrites swap_writes() const { return swap_writes_.value_or(SwapWrites{}); }
  void set_swap_writes(const SwapWrites& writes) { swap_writes_ = writes; }

  bool proven(reactor::Instant now, const PowerSettings& settings) const;
  const std::optional<reactor::Instant>& woke_at() const { return woke_at_; }
  std::int64_t tried() const { return tried_; }
  std::int64_t woken() const { return woke_; }
  std::int64_t sleeps() const { return sleeps_; }
  /// The share of the last 32 wakes that succeeded; none: there was no wake.
  std::optional<std::int64_t> reliability_pct() const;
  const RecentTimes& wake_times() const { return took_; }
  RecentTimes sleep_times() const { return sleep_took_.value_or(RecentTimes{}); }
  const std::vector<WakeMethodRecord>& methods() const { return methods_; }
  bool failed_last() const { return last_.ends_with('-'); }
  /// False if more than one in ten of the last wakes failed.
  bool is_reliable() const;
  /// Converts its times to another clock.
  void shift(Duration by);
  static void fields(auto& archive, auto& self) {
    archive("woke_at", self.woke_at_)("tried", self.tried_)("woke", self.woke_);
    archive("sleeps", self.sleeps_)("last", self.last_)("took", self.took_);
    archive("methods", self.methods_)("maintenance", self.maintenance_);
    archive("maintenance_until", self.maintenance_until_);
    archive("machine", self.machine_)("boot", self.boot_)("last_power", self.last_power_);
    archive("duties", self.duties_)("sleep_mode", self.mode_)("sleep_took", self.sleep_took_);
    archive("slept_at", self.slept_at_)("alarm_works", self.alarm_works_);
    archive("probe_vms", self.probe_vms_)("dead", self.dead_)("bmc_boot", self.bmc_boot_);
    archive("bmc_is_right", self.bmc_is_right_)("proven_bmc", self.proven_bmc_);
    archive("swap_writes", self.swap_writes_);
  }

 private:
  void count(bool good);
  void count_tries(const HostConfig& config, std::int64_t method);
  WakeMethodRecord& of(const HostConfig& config, std::int64_t method);

  std::optional<reactor::Instant> woke_at_;
  std::int64_t tried_ = 0, woke_ = 0, sleeps_ = 0;
  std::string last_;  ///< results of the last 32 wakes, newest last: + woke, - failed
  RecentTimes took_;
  std::vector<WakeMethodRecord> methods_;
  // These fields are none until they are set.
  std::optional<bool> maintenance_, alarm_works_, dead_;
  std::optional<LastPower> last_power_;
  std::optional<reactor::Instant> maintenance_until_;
  std::optional<std::string> machine_, duties_, proven_bmc_;
  std::optional<BootId> boot_, bmc_boot_;
  std::optional<bool> bmc_is_right_;
  std::optional<ports::SleepMode> mode_;
  std::optional<RecentTimes> sleep_took_;
  std::optional<std::vector<VmId>> probe_vms_;
  std::optional<SwapWrites> swap_writes_;
  std::optional<std::vector<reactor::Instant>> slept_at_;  ///< in the last day, newest last
};

/// All that the store has about a host.
struct SavedHost {
  HostRecord record;
  SavedCopies copies{};

  /// Returns the record as text for Redis, with times counted from 1970. `ahead`: the wall clock
  /// minus the loop's clock.
  std::string to_text(Duration ahead) const;
  /// Parses the result of to_text(). None: the text is malformed.
  static std::optional<SavedHost> read(std::string_view text, Duration ahead);

  static void fields(auto& archive, auto& self) {
    HostRecord::fields(archive, self.record);
    SavedCopies::fields(archive, self.copies);
  }
};

}  // namespace actors
