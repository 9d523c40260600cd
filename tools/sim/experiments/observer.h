// The results of a run for people: each simulated second, each migration, and the sums.
//
// An Observer gets the data during the run and decides what to keep. So a run without an observer
// keeps nothing. Hosts, VMs and switches are identified by their index in the scenario's lists.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "actors/energy/ledger.h"
#include "drivers/sim/migrator.h"

namespace experiments {

namespace sim = drivers::sim;

struct VmCpu {
  std::size_t vm = 0;
  sim::Ucores got = 0;  ///< mean over the second
  friend bool operator==(const VmCpu&, const VmCpu&) = default;
};

struct HostSecond {
  sim::HostPower power = sim::HostPower::awake;  ///< at the end of the second
  std::int64_t milliwatts = 0;                   ///< mean over the second
  std::int64_t idle_milliwatts = 0;              ///< its power when it is awake without load
  std::int64_t migration_milliwatts = 0;         ///< the part of `milliwatts` for migrations
  sim::Ucores own = 0;     ///< mean CPU that the host itself uses, with migrations
  sim::Ucores moving = 0;  ///< the part of `own` for migrations, at the end of the second
  std::vector<VmCpu> vms;  ///< VMs that were there during the second
};

/// One simulated second. The first Second is at time 0, so no time has passed in it.
struct Second {
  reactor::Duration at{};  ///< the end of the second
  std::vector<HostSecond> hosts;
  /// Indexes of `hosts`, sorted. The other hosts sleep, exactly as in the second before.
  std::vector<std::size_t> active;
  std::vector<std::int64_t> switches;  ///< milliwatts of each
  std::int64_t hosts_on = 0;           ///< hosts that are awake, falling asleep or waking
  std::int64_t milliwatts = 0;         ///< of all hosts and switches
  sim::Ucores wanted = 0;              ///< CPU that all VMs want at the end of the second
  std::int64_t lost_ns = 0;            ///< CPU time that VMs wanted in this second and did not get
  std::int64_t migrations = 0;         ///< migrations that run at the end of the second
  sim::Sla sla;                        ///< of all hosts, since the beginning
};

class Observer {
 public:
  virtual ~Observer() = default;
  virtual void second_over(const Second& second) = 0;
  virtual void migration_over(const sim::MigrationRecord& migration) = 0;
};

/// The sums of a run, as in a row of the paper's Table IV. Unknown values are empty.
struct RunSummary {
  std::int64_t seed = 0;
  std::string policy;  ///< empty: a baseline
  sim::RunKind kind = sim::RunKind::postcopy;
  actors::Energy energy;                 ///< of hosts and switches, by cause
  std::optional<double> saved_pct;       ///< compared with `none` of the same seed
  std::optional<double> eliminated_pct;  ///< saved energy, as percent of what `ideal` saves
  std::int64_t lost_cpu_ms = 0;
  std::optional<double> slatah_pct, pdm_pct;  ///< see sla.h; PDM includes the downtime
  std::int64_t migrations = 0;                ///< completed migrations
  std::int64_t postcopies = 0;                ///< migrations that have switched to postcopy
  std::int64_t postcopy_ms = 0;               ///< how long their VMs depended on two hosts
  std::int64_t hosts_on_milli = 0;            ///< mean number of hosts that are on, times 1 000
  std::optional<std::int64_t> downtime_ms_p99;
  std::int64_t wakes = 0;
  std::int64_t useless_wakes = 0;       ///< the host went to sleep again without any VM
  std::int64_t max_cycles_per_day = 0;  ///< the most sleeps of one host within 24 hours
  std::int64_t vms_killed = 0;          ///< by hosts that ran out of memory
  std::int64_t memory_shortages = 0;    ///< how often a guest waited for over a second
  /// The share of all guests' time in which they lacked memory, or were paused for it.
  std::optional<double> memory_short_pct;
  std::optional<double> worst_stall_pct;  ///< the same for swap, of the worst VM in its worst hour
  std::int64_t swap_written_gib = 0;      ///< by all hosts
};

}  // namespace experiments
