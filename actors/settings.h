// Settings of the actors and the policy. docs/settings.md explains them.
// The journal contains all of them, so that a replay uses the same.
#pragma once

#include "actors/base/weekly_time.h"
#include "actors/ports/agent_commands.h"
#include "actors/ports/hypervisor.h"
#include "actors/ports/power_model.h"

namespace actors {

using namespace std::string_view_literals;
using reactor::Duration;

inline constexpr std::int64_t kWindowCoverPct = 80;  ///< no decision if samples cover less
inline constexpr Duration kReturnRetry{1'000};       ///< a VM that found no host asks again
inline constexpr Duration kPreflightWait{1'000};     ///< longest wait for a host's capabilities
/// A start waits this long for the lock of a disk. Storage keeps the locks of a dead client:
/// Linux's NFSv4 server for its lease of 90 s, GlusterFS for 42 s, and CephFS for up to 300 s.
inline constexpr Duration kLockLasts{360'000}, kLockRetry{10'000};

enum class Role { warehouse, server };
constexpr auto names(Role) {
  return std::array{"warehouse"sv, "server"sv};
}

/// How nemuri checks that a host sleeps, after its agent sent the suspend notice
/// (`suspend.verify`).
enum class SuspendCheck {
  none,     ///< the host is unreachable for `host.unreachable_after`
  command,  ///< also, power_command prints asleep
  s3,       ///< also, the BMC or AMT reports that the host sleeps or is off
  watts,    ///< also, its watt meter shows less than `suspend.below`
};
constexpr auto names(SuspendCheck) {
  return std::array{"none"sv, "command"sv, "s3"sv, "watts"sv};
}

/// `sleep_mode` in conf.yaml. See sleep_mode() in actors/host/power_profile.h.
enum class SleepChoice { automatic, suspend, poweroff };
constexpr auto names(SleepChoice) {
  return std::array{"auto"sv, "suspend"sv, "poweroff"sv};
}

struct HostConfig {
  HostId name;
  Role role = Role::server;
  bool may_sleep = true;
  bool sleeps_on_duty = false;  ///< may sleep even if others need it (HostFacts::duties)
  SuspendCheck verify = SuspendCheck::none;
  std::string libvirt_uri;                ///< empty: made from Settings::libvirt_uri
  std::vector<std::string> labels;        ///< words for power.never_sleep, such as "nfs"
  std::vector<std::string> wake_methods;  ///< names of its ways of waking, in order: "wol", "ipmi"
  SleepChoice sleep = SleepChoice::automatic;
  bool reads_power = false;  ///< a BMC or a command tells its power state
  ports::Watts watts{};      ///< counts until a meter has measured the host
  static void fields(auto& archive, auto& self) {
    archive("name", self.name)("role", self.role)("may_sleep", self.may_sleep);
    archive("sleeps_on_duty", self.sleeps_on_duty);
    archive("verify", self.verify)("libvirt_uri", self.libvirt_uri);
    archive("labels", self.labels)("wake_methods", self.wake_methods);
    archive("sleep_mode", self.sleep)("reads_power", self.reads_power)("watts", self.watts);
  }
};

/// The name of one wake method, such as "ipmi". "the usual method" if it has none.
std::string wake_method_name(const std::vector<std::string>& methods, std::int64_t method);

/// What to do with a VM that was lost in its migration.
enum class OnLost {
  leave,   ///< touch nothing; an operator decides
  restart  ///< remove the remains and start it again from its saved definition
};
constexpr auto names(OnLost) {
  return std::array{"leave"sv, "restart"sv};
}

struct MigrationSettings {
  ports::MigrationMode mode = ports::MigrationMode::automatic;
  std::optional<std::int64_t> max_parallel{};  ///< none: half the number of hosts, at least 16
  std::int64_t bandwidth_mib_s = 0;            ///< 0: no limit
  std::int64_t postcopy_bandwidth_mib_s = 0;   ///< 0: no limit
  bool tls = true;                             ///< between hosts that can
  bool local_disks = false;                    ///< a VM takes its local disks along
  Duration max_downtime{1'000};                ///< the longest pause with which a precopy may end
  /// A precopy is given up after so many passes without progress. None: only at its size limit.
  /// conf.yaml has no key for this.
  std::optional<std::int64_t> max_useless_passes{4};
  Duration poll_interval{1'000};       ///< interval for checking an unclear migration
  Duration status_timeout{60'000};     ///< after this time in doubt, the VM is stranded
  std::int64_t resume_tries = 5;       ///< attempts to resume a postcopy; 0: an operator does it
  Duration resume_wait{5'000};         ///< pause after a failed resume; doubles each time
  Duration resume_timeout{300'000};    ///< a resume that takes longer counts as stuck
  Duration half_open_timeout{20'000};  ///< wait for the target to notice a broken connection
  OnLost on_lost = OnLost::leave;
  Duration cool_down{60'000};  ///< a VM stays this long after a failed migration; doubles
  Duration max_cool_down{1'800'000};
  Duration quarantine{1'800'000};  ///< the target of a migration that lost a VM gets no VMs
  static void fields(auto& archive, auto& self) {
    archive("mode", self.mode)("tls", self.tls)("bandwidth_mib_s", self.bandwidth_mib_s);
    archive("postcopy_bandwidth_mib_s", self.postcopy_bandwidth_mib_s);
    archive("max_downtime_ms", self.max_downtime)("max_useless_passes", self.max_useless_passes);
    archive("poll_interval_ms", self.poll_interval)("status_timeout_ms", self.status_timeout);
    archive("resume_tries", self.resume_tries)("resume_wait_ms", self.resume_wait);
    archive("resume_timeout_ms", self.resume_timeout);
    archive("half_open_timeout_ms", self.half_open_timeout)("on_lost", self.on_lost);
    archive("max_parallel", self.max_parallel)("quarantine_ms", self.quarantine);
    archive("cool_down_ms", self.cool_down)("max_cool_down_ms", self.max_cool_down);
    archive("local_disks", self.local_disks);
  }
};

/// Whether a host must have shown that it wakes before it may sleep (`power.wake_test.mode`).
enum class WakeTestMode {
  off,
  required  ///< the host must have woken within `power.wake_test.max_age`, or it is tested first
};
constexpr auto names(WakeTestMode) {
  return std::array{"off"sv, "required"sv};
}

/// What to do about a host that has VMs and does not answer (`host.on_failure`).
enum class OnFailure {
  alert,
  restart,  ///< start its VMs elsewhere, if its BMC says that it is off
  fence     ///< also switch it off first, if it hangs
};
constexpr auto names(OnFailure) {
  return std::array{"alert"sv, "restart"sv, "fence"sv};
}

struct PowerSettings {
  Duration idle_before_sleep{0};
  Duration min_awake{0};           ///< least time from a wake to the next sleep
  Duration manual_grace{600'000};  ///< a host stays awake this long after a person used it; 0: off
  Duration unreachable_after{3'000};
  OnFailure on_failure = OnFailure::alert;
  Duration suspend_timeout{30'000};      ///< this and `wake_timeout` grow for a slow host
  Duration wake_method_timeout{60'000};  ///< time limit for one wake method
  Duration wake_timeout{180'000};        ///< time limit for all methods together
  Duration min_backoff{60'000}, max_backoff{1'800'000};  ///< retry pauses for a faulty host
  WakeTestMode wake_test = WakeTestMode::required;
  Duration wake_test_max_age{30LL * 24 * 3'600'000};
  Duration wake_test_sleep{10'000};        ///< how long a host sleeps in a wake test
  std::optional<std::int64_t> reserve{0};  ///< empty server nodes that stay awake; none: auto
  Duration reserve_window{3'600'000};      ///< an auto reserve is the peak demand in this time
  std::int64_t failover_hosts = 0;         ///< keep room awake for this many failed hosts
  std::vector<std::string> never_sleep;    ///< host names or labels
  bool rotate = false;                     ///< hosts sleep about equally often
  std::optional<Duration> max_sleep;       ///< then a host wakes itself; 0: never; none: auto
  std::optional<std::int64_t> max_cycles;  ///< sleeps of a host in 24 h; 0: no limit; none: auto
  static void fields(auto& archive, auto& self) {
    archive("idle_before_sleep_ms", self.idle_before_sleep);
    archive("unreachable_after_ms", self.unreachable_after)("suspend_timeout_ms",
                                                            self.suspend_timeout);
    archive("wake_method_timeout_ms", self.wake_method_timeout);
    archive("wake_timeout_ms", self.wake_timeout)("min_backoff_ms", self.min_backoff);
    archive("max_backoff_ms", self.max_backoff)("min_awake_ms", self.min_awake);
    archive("manual_grace_ms", self.manual_grace)("wake_test", self.wake_test);
    archive("wake_test_max_age_ms", self.wake_test_max_age);
    archive("wake_test_sleep_ms", self.wake_test_sleep)("reserve", self.reserve);
    archive("reserve_window_ms", self.reserve_window)("rotate", self.rotate);
    archive("never_sleep", self.never_sleep)("failover_hosts", self.failover_hosts);
    archive("max_sleep_ms", self.max_sleep)("max_cycles", self.max_cycles);
    archive("on_failure", self.on_failure);
  }
};

/// True if power.never_sleep names the host. This overrides its may_sleep.
bool never_sleeps(const HostConfig& config, const PowerSettings& settings);

/// Limits for VMs that move back and forth, and for migrations in the whole pool.
struct FlappingSettings {
  std::int64_t trips = 12;  ///< this many round trips within `window` are too many; 0: off
  Duration window{3'600'000};
  std::int64_t max_per_hour = 0;  ///< limit for the whole pool; 0: no limit
  static void fields(auto& archive, auto& self) {
    archive("trips", self.trips)("window_ms", self.window);
    archive("max_per_hour", self.max_per_hour);
  }
};

/// When people are alerted (actors/pool/alerts.h).
struct AlertSettings {
  Duration every{900'000};      ///< an alert is repeated until it ends
  Duration held_after{10'000};  ///< no alert if the pool cannot act for less than this
  Duration lost_for{86'400'000};
  static void fields(auto& archive, auto& self) {
    archive("every_ms", self.every)("held_after_ms", self.held_after);
    archive("lost_for_ms", self.lost_for);
  }
};

/// The limit for the share of unreachable hosts.
struct GuardSettings {
  std::int64_t max_unreachable_pct = 50;  ///< of hosts; above it, nothing new starts
  static void fields(auto& archive, auto& self) {
    archive("max_unreachable_pct", self.max_unreachable_pct);
  }
};

/// For a pool whose VMs belong to another manager, which also migrates them.
struct ManagerSettings {
  bool postcopy = false;  ///< the operator says that the manager permits it
  static void fields(auto& archive, auto& self) { archive("postcopy", self.postcopy); }
};

/// What an operator demands of some VMs (`rules` in conf.yaml).
struct VmRule {
  std::vector<std::string> vms;      ///< by name or label, with * and ?
  std::vector<std::string> hosts{};  ///< allowed hosts, by name or label; empty: all
  std::int64_t at_most = 0;          ///< at most this many of these VMs on one host; 0: no limit
  bool together = false;             ///< all on one host
  bool postcopy = true;              ///< false: they move by precopy only
  std::vector<std::string> allow{};  ///< networks and devices that the operator vouches for
  static void fields(auto& archive, auto& self) {
    archive("vms", self.vms)("hosts", self.hosts)("at_most", self.at_most);
    archive("together", self.together)("postcopy", self.postcopy)("allow", self.allow);
  }
};

/// What an operator demands at certain times of the week (`schedule` in conf.yaml).
struct ScheduleEntry {
  std::string during{};  ///< `time`, as the operator has written it
  WeeklyTime time{};
  std::int64_t min_hosts = 0;           ///< so many hosts are awake
  std::vector<std::string> no_moves{};  ///< VMs that stay in place, named as in VmRule::vms
  static void fields(auto& archive, auto& self) {
    archive("during", self.during)("time", self.time)("min_hosts", self.min_hosts);
    archive("no_moves", self.no_moves);
  }
};

/// Whether one of the patterns (with * and ?) matches the name or a label, such as a VM's UUID.
bool is_named(const std::vector<std::string>& patterns, const std::string& name,
              const std::vector<std::string>& labels);

/// Defaults: paper §III-C where it gives a number, design.md §1 otherwise. Shares in percent.
struct Settings {
  std::string pool = "default";
  std::string policy = "pack";
  Duration window{10'000};
  std::int64_t pack_overload_now_pct = 95, pack_overload_average_pct = 80;
  /// CPU time that a VM lacks costs this many times the energy that it would have used.
  std::int64_t pack_performance = 25;
  /// `pack` gives a drain more time to pay the longer its host has been quiet, and adds this time
  /// to that. conf.yaml has no key for this: `nemuri plan` uses it to see tomorrow's result now.
  Duration assumed_quiet{};
  std::int64_t overload_threshold_pct = 90;
  std::int64_t min_relief_pct = 10;
  std::int64_t max_outgoing = 1;
  std::int64_t vms_per_server_node = 1;
  Duration hold_default{20'000}, hold_warehouse{20'000}, hold_manual{600'000};
  std::int64_t return_threshold_pct = 50;
  std::optional<std::int64_t> tickets{};  ///< none: the policy chooses
  std::int64_t admission_max_cpu_pct = 85;
  Kib memory_reserve{512LL * 1024};
  Kib vm_overhead{};  ///< what QEMU needs beside the memory of a VM, unless the reserve covers it
  bool reclaim = false;                ///< memory.reclaim
  Duration cold_after{3'600'000};      ///< memory.cold_after
  std::int64_t swap_writes_pct = 100;  ///< memory.swap_writes_per_day, of a host's RAM
  Duration ticket_timeout{60'000};
  /// How long a host that has woken gets for its storage and networks. A ticket outlasts this.
  Duration backends_come_within() const { return ticket_timeout * 3 / 4; }
  Duration snapshot_every{300'000};
  Duration startup_timeout{20'000};  ///< how long a new controller waits for missing hosts
  /// The URI of libvirtd on every host. ADDRESS is replaced by what the host's agent reports.
  std::string libvirt_uri = "qemu+tls://ADDRESS/system";
  bool dry_run = false;
  MigrationSettings migration;
  PowerSettings power;
  GuardSettings guard;
  FlappingSettings flapping;
  AlertSettings alerts;
  std::vector<HostConfig> hosts;      ///< in order of preference
  std::vector<std::string> managed;   ///< VMs by name, label or UUID; empty: all
  std::vector<std::string> excluded;  ///< VMs that nemuri leaves alone, named as in `managed`
  std::vector<VmRule> rules;
  std::vector<ScheduleEntry> schedule;
  std::optional<ManagerSettings> manager;  ///< none: libvirt migrates the VMs
  static void fields(auto& archive, auto& self) {
    archive("pool", self.pool)("policy", self.policy)("window_ms", self.window);
    archive("pack_overload_now_pct", self.pack_overload_now_pct);
    archive("pack_overload_average_pct", self.pack_overload_average_pct);
    archive("pack_performance", self.pack_performance)("assumed_quiet_ms", self.assumed_quiet);
    archive("overload_threshold_pct", self.overload_threshold_pct);
    archive("min_relief_pct", self.min_relief_pct)("max_outgoing", self.max_outgoing);
    archive("vms_per_server_node", self.vms_per_server_node)("hold_default_ms", self.hold_default);
    archive("hold_warehouse_ms", self.hold_warehouse);
    archive("return_threshold_pct", self.return_threshold_pct)("hold_manual_ms", self.hold_manual);
    archive("tickets", self.tickets)("admission_max_cpu_pct", self.admission_max_cpu_pct);
    archive("memory_reserve_kib", self.memory_reserve)("vm_overhead_kib", self.vm_overhead);
    archive("reclaim", self.reclaim)("cold_after_ms", self.cold_after);
    archive("swap_writes_pct", self.swap_writes_pct);
    archive("ticket_timeout_ms", self.ticket_timeout)("startup_timeout_ms", self.startup_timeout);
    archive("libvirt_uri", self.libvirt_uri)("snapshot_every_ms", self.snapshot_every);
    archive("dry_run", self.dry_run)("migration", self.migration)("power", self.power);
    archive("guard", self.guard)("flapping", self.flapping)("alerts", self.alerts);
    archive("hosts", self.hosts)("managed", self.managed)("excluded", self.excluded);
    archive("rules", self.rules)("schedule", self.schedule)("manager", self.manager);
  }
};

/// True if migrations are to be as in the paper: all by one method, with QEMU's defaults.
inline bool follows_paper(const Settings& settings) {
  return settings.policy == "paper2011";
}

/// `migration.mode`, where the paper's `auto` is postcopy. Precopy if the VMs' manager does not
/// permit postcopy from this host.
ports::MigrationMode usual_mode(const Settings& settings,
                                const std::optional<ports::HostInfo>& source);

/// The URI of a host's libvirtd, for the controller and for the other hosts. Only conf.yaml decides
/// what kind of URI it is; `address` comes from the host's agent.
std::string libvirt_uri(const Settings& settings, const HostConfig& config,
                        const std::string& address);

/// What a host with this much RAM may write to its swap in a day.
inline Kib swap_budget(const Settings& settings, Kib ram) {
  return ram / 100 * settings.swap_writes_pct;
}

/// Another manager counts the memory of its VMs itself.
inline bool may_reclaim(const Settings& settings) {
  return !follows_paper(settings) && !settings.manager;
}

}  // namespace actors
