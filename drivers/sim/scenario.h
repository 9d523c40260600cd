// A scenario: hosts, VMs with their loads, the migration network, faults, and controller settings.
//
// The reader of conf.yaml also reads scenario files. It reports all errors at once, with line and
// column: unknown keys, wrong units, missing names. tests/scenarios/README.md explains the file.
#pragma once

#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "actors/ports/binding.h"
#include "actors/ports/labels.h"
#include "actors/settings.h"
#include "drivers/config/config.h"

namespace drivers::sim {

using reactor::Duration;

/// CPU in millionths of a core. Mcores are too coarse: the paper's idle VMs use 0.05 % of a core.
/// One Ucores for one millisecond is one nanosecond of CPU time.
using Ucores = std::int64_t;
using actors::kUcoresPerMcore;

struct LinkModel {
  std::int64_t bytes_s = 0;  ///< bandwidth of each host, for sending and for receiving; required
  std::int64_t usable_pct = 100;  ///< share of it that migrations can use
  Duration setup{1'000};          ///< from the call to the first page (paper §III-A: α)
  Duration downtime{200};         ///< how long the VM stops at a switch to postcopy
  /// What one connection carries: 10 Gbit/s, as QEMU's developers and oVirt report.
  std::int64_t stream_bytes_s = 1'250'000'000;
  /// This share of the work that a real guest loses by page faults counts (migration_loss.h).
  std::int64_t page_faults_pct = 100;
  /// CPU that a migration uses on each of its two hosts, for each 100 MB/s. Paper §II-A.2: 3 W for
  /// 2 GB in 60 s, mainly by CPU. By Table II a core draws 47 W, so this is 6.4 % of a core at 36
  /// MB/s.
  Ucores cpu_per_100mb_s = 180'000;
  bool encrypted = false;

  /// libvirt.md §8: TLS takes three times the CPU, and one connection carries a third.
  void encrypt() {
    encrypted = true;
    cpu_per_100mb_s *= 3;
    stream_bytes_s /= 3;
  }
};

using actors::ports::PowerModel;

/// A network switch. Its power does not depend on its traffic (paper §II-A.2).
struct SwitchModel {
  std::string name;
  std::int64_t milliwatts = 0;
};

struct HostModel {
  actors::HostConfig plan;
  std::int64_t cores = 1;
  actors::Mcores capacity;  ///< as its agent reports it; 0: all cores
  actors::Kib memory;
  Ucores overhead = 0;                                 ///< CPU that the host itself always uses
  bool asleep = false;                                 ///< the host sleeps when the run begins
  Duration suspend_takes{5'000}, resume_takes{5'000};  ///< paper §II-B
  PowerModel power;
  bool s3 = true;        ///< false: it can only power off; the two times are then shutdown and boot
  bool alarm = true;     ///< its clock can switch it on
  bool bmc_uuid = true;  ///< its BMC reports the host's system UUID
  /// A later generation has all features of an earlier one. 0: the scenario knows no CPU models.
  std::int64_t cpu_generation = 0;
  std::optional<actors::ports::MemoryLayout> layout{};  ///< none: one node, and no huge pages
  actors::Kib swap{};                                   ///< approved for guests, on an SSD

  actors::Kib huge_pages() const { return layout ? layout->huge_pages() : actors::Kib{}; }
};

/// In milliwatts.
inline std::int64_t power_asleep(const HostModel& host) {
  return host.s3 ? host.power.asleep : host.power.off;
}

struct LoadStep {
  Duration at{};
  Ucores cpu = 0;  ///< CPU that the VM wants from `at` on
};

/// Random modes (paper §IV-C). Again and again, a random mode (active or idle), a random CPU use
/// and a random duration are chosen. The ranges include both limits.
struct LoadModes {
  std::int64_t active_pct = 0;  ///< share of active modes; the paper's 75 % is ambiguous
  Ucores active_from = 700'000, active_to = 1'000'000;
  Ucores idle_from = 0, idle_to = 300'000;
  Duration lasts_from{30'000}, lasts_to{60'000};
  /// If `work_lasts` is above 0, the VM is idle outside of its working hours. They begin at
  /// `work_from`, up to `work_varies` earlier or later, on the first five days of each week.
  Duration work_from{}, work_varies{}, work_lasts{};
};

/// A row of a trace. Each value holds until the next one, and the last one forever.
struct LoadTrace {
  Duration every{300'000};
  Ucores full = 0;  ///< CPU at 1 000 per mille; larger values are cut to it
  std::vector<std::int16_t> per_mille;
};

using LoadModel = std::variant<std::vector<LoadStep>, LoadModes, LoadTrace>;

struct NeedStep {
  Duration at{};
  actors::Kib need{};  ///< memory that the guest uses, from `at` on
  bool reboots = false;
};

enum class CpuMode {
  host_passthrough,  ///< virt-install's default: it always has the CPU of the host where it runs
  host_model,        ///< it keeps the CPU of the host where it booted
  common             ///< a model that all hosts can run, as `nemuri doctor` prints it
};
constexpr auto names(CpuMode) {
  using namespace std::string_view_literals;
  return std::array{"host-passthrough"sv, "host-model"sv, "common"sv};
}

struct VmModel {
  std::string name;
  actors::HostId on;
  std::int64_t vcpus = 1;
  actors::Kib memory;
  std::int64_t resident_pct = 100;    ///< its file cache grows up to this share of its memory
  std::int64_t working_set_pct = 25;  ///< it uses mostly this share of its memory; a guess
  std::int64_t dirty_bytes = 0;       ///< memory that it changes per second of CPU time
  LoadModel load;
  bool has_snapshot = false;
  bool has_tpm = false;    ///< only tests set this; a migration does not carry its state
  bool autostart = false;  ///< on every host that defines it
  std::vector<std::string> labels{};
  std::optional<actors::VmId> id{};  ///< none: see vm_id()
  std::vector<NeedStep> needs{};     ///< before the first: see GuestMemory
  std::int64_t fill_bytes_s = 0;     ///< how fast its cache grows; 0: at once
  std::int64_t churn_pct =
      1;                     ///< each hour, it uses this share of its memory once, from cold pages
  bool pins_memory = false;  ///< as in actors::ports::VmRequirements
  CpuMode cpu = CpuMode::host_passthrough;
  std::optional<actors::ports::Binding> binding{};
  actors::Kib local_disks{};  ///< the data on them; 0: its disk is on the shared storage
};

/// The size of local disks that nobody has measured, as a multiple of the VM's memory. The median
/// VM of Fedora's infrastructure has 16 GiB of memory and 97 GiB of disk.
inline constexpr std::int64_t kUsualDisksOfMemory = 6;

/// What the guest keeps in RAM as long as Linux has a choice.
inline actors::Kib minimum_of(const VmModel& vm) {
  return vm.pins_memory ? vm.memory : actors::ports::minimum_by_labels(vm.labels, vm.memory);
}

enum class FaultKind {
  wake_never,         ///< no wake request wakes the host
  suspend_refused,    ///< the kernel of the host refuses to sleep
  migration_refused,  ///< libvirt on the source refuses the migration before it begins
  link_lost,          ///< libvirt of the host cannot be reached
  agent_silent,       ///< the agent hangs: no samples, no answers to commands
  agent_dead,         ///< the agent's process has ended; it starts again at the end of the fault
  agent_renamed,      ///< during the fault, the agent uses the next host's name and password
  samples_late,       ///< samples arrive in Redis `by` later
  samples_lost,       ///< samples do not arrive in Redis
  samples_twice,      ///< each sample is written twice, as if an answer of Redis was lost
  samples_frozen,     ///< all samples repeat the values of one sample
  samples_zero,       ///< all measured values in the samples are 0
  wake_slow,          ///< the host begins to wake `by` later
  clock_ahead,        ///< the clock of the host, or else of the management node, is `by` ahead
  clock_back,         ///< the same, but behind
  answer_lost,        ///< libvirt on the source begins the migration, but its answer is lost
  request_lost,       ///< the caller gets the error of answer_lost, but no migration begins
  migration_stalled,  ///< the host's migration network stands still, and nobody notices
  migration_cut,      ///< the same, but both ends notice it (libvirt.md §2 P2, C3)
  postcopy_broken,    ///< the host's running postcopies break; resuming fails until the end
  half_open,          ///< the target does not notice that its source failed (libvirt.md §2 C5)
  half_told,          ///< the target's libvirt hears of the failure, but its QEMU does not
  libvirtd_killed,    ///< libvirtd restarts when the fault ends (libvirt.md §2 P1, C1, C2)
  guest_off,          ///< one guest shuts down, a migrating one if possible; `until` is ignored
  host_crash,         ///< the host loses power; it boots when the fault ends
  storage_lost,       ///< the shared storage does not work for VMs that come to the host
  redis_gone,
  redis_emptied,      ///< Redis is gone, and comes back without data
  controller_killed,  ///< the controller is killed; it restarts when the fault ends
  lease_lost,         ///< the controller is cut off from Redis; a standby takes over after 5 s
  shutdown_hangs,     ///< a shutdown of the host does not end before the fault does
  switched_off,       ///< a person shuts the host down, and switches it on when the fault ends
  qemu_upgraded,      ///< the host's VMs still run the QEMU from before an upgrade
  host_dead,          ///< as host_crash, but its BMC says "off"
  address_silent,     ///< the host's address does not answer a ping
  bmc_stale,          ///< the host's BMC always says "off"
  bmc_swapped,        ///< the BMC addresses of this host and of the next one are swapped
  bmc_foreign,        ///< the host's BMC address leads to a server outside the pool
  gateway_silent,     ///< the controller does not reach the gateway
  swap_slow,          ///< the host's swap is as slow as a rotating disk
  swap_full,          ///< another program takes all free swap of the host
  copier_killed,      ///< the host's copiers are killed, and new ones fail
  disk_full           ///< the host has no space for the local disks of a VM
};
constexpr auto names(FaultKind) {
  using namespace std::string_view_literals;
  return std::array{
      "wake_never"sv,        "suspend_refused"sv,   "migration_refused"sv, "link_lost"sv,
      "agent_silent"sv,      "agent_dead"sv,        "agent_renamed"sv,     "samples_late"sv,
      "samples_lost"sv,      "samples_twice"sv,     "samples_frozen"sv,    "samples_zero"sv,
      "wake_slow"sv,         "clock_ahead"sv,       "clock_back"sv,        "answer_lost"sv,
      "request_lost"sv,      "migration_stalled"sv, "migration_cut"sv,     "postcopy_broken"sv,
      "half_open"sv,         "half_told"sv,         "libvirtd_killed"sv,   "guest_off"sv,
      "host_crash"sv,        "storage_lost"sv,      "redis_gone"sv,        "redis_emptied"sv,
      "controller_killed"sv, "lease_lost"sv,        "shutdown_hangs"sv,    "switched_off"sv,
      "qemu_upgraded"sv,     "host_dead"sv,         "address_silent"sv,    "bmc_stale"sv,
      "bmc_swapped"sv,       "bmc_foreign"sv,       "gateway_silent"sv,    "swap_slow"sv,
      "swap_full"sv,         "copier_killed"sv,     "disk_full"sv};
}

/// The faults during which a host has no power.
inline constexpr std::array kPowerLosses{FaultKind::host_crash, FaultKind::switched_off,
                                         FaultKind::host_dead};

struct Fault {
  FaultKind kind = FaultKind::redis_gone;
  actors::HostId host;  ///< empty: the management node
  Duration at{}, until{};
  Duration by{};  ///< only for kinds with a size, see has_size()
};

enum class FaultOf { host, management_node, either };
/// Where this fault can happen.
FaultOf fault_of(FaultKind kind);
/// True if the fault uses `by`.
bool has_size(FaultKind kind);

/// A deed is a virsh command that somebody runs on a VM. At `until` the deed is undone: the VM is
/// resumed or started again, or the job ends. Migrations and redefine are not undone.
enum class ManualActionKind {
  migrate,       ///< to the host `to`, together with its definition
  migrate_bare,  ///< `virsh migrate` without options: the definition stays on the source
  pause,
  io_error,  ///< QEMU pauses the VM, because its disk fails
  save,      ///< `virsh managedsave`
  shut_down,
  destroy,
  undefine,        ///< shut down and undefined, then defined again on `to`
  rename,          ///< shut down and renamed; it keeps the new name
  redefine,        ///< `virsh edit` of the running VM
  job,             ///< a block copy, snapshot or backup
  destroy_source,  ///< `virsh destroy` on the source, while a postcopy runs on its target
  destroy_remains  ///< `virsh destroy` of the incomplete copy of a lost VM
};
constexpr auto names(ManualActionKind) {
  using namespace std::string_view_literals;
  return std::array{"migrate"sv,        "migrate_bare"sv, "pause"sv,   "io_error"sv,
                    "save"sv,           "shut_down"sv,    "destroy"sv, "undefine"sv,
                    "rename"sv,         "redefine"sv,     "job"sv,     "destroy_source"sv,
                    "destroy_remains"sv};
}

/// True if the deed uses `to`.
constexpr bool needs_host(ManualActionKind kind) {
  return kind == ManualActionKind::migrate || kind == ManualActionKind::migrate_bare ||
         kind == ManualActionKind::undefine;
}

struct ManualAction {
  ManualActionKind kind = ManualActionKind::pause;
  std::size_t vm = 0;  ///< index in the scenario's list of VMs
  std::size_t to = 0;  ///< index of a host
  Duration at{}, until = Duration::max();
};

/// The kinds of runs: two baselines without a controller, and one for each migration mode.
enum class RunKind { none, ideal, precopy, postcopy, automatic };
constexpr auto names(RunKind) {
  using namespace std::string_view_literals;
  return std::array{"none"sv, "ideal"sv, "precopy"sv, "postcopy"sv, "auto"sv};
}

/// What the runs `none` and `ideal` mean: see tools/sim/experiments/baselines.h.
enum class Baseline { same_hosts, paper };
constexpr auto names(Baseline) {
  using namespace std::string_view_literals;
  return std::array{"same_hosts"sv, "paper"sv};
}

/// A result of the paper, to compare with the simulated one.
struct PaperFigure {
  RunKind kind{};
  std::int64_t energy_j = 0;
};

/// The defaults of conf.yaml, but with `power.wake_test.mode: off`.
actors::Settings default_settings();

struct Scenario {
  std::string name;
  std::int64_t seed = 1;
  Duration length{};
  Duration wall{1'700'000'000'000};      ///< the wall clock at time zero; fixed, so that equal runs
                                         ///< give equal bytes
  Duration loads_end = Duration::max();  ///< from then on, loads no longer change
  actors::Settings settings = default_settings();
  LinkModel link;
  std::vector<HostModel> hosts;
  std::vector<SwitchModel> switches;
  std::vector<VmModel> vms;
  std::vector<Fault> faults;
  std::vector<ManualAction> deeds;  ///< virsh commands of people and tools, not of nemuri
  Duration recover_until{};         ///< until then, a careless operator types `nemuri recover`
  Duration reboot_until{};          ///< until then, an operator types `nemuri reboot`
  Duration work_until{};            ///< until then, people and tools use the pool: see Workday
  Duration operator_until{};        ///< then the operator switches hosts on, and ends maintenances
  /// False: a host whose RAM and swap are full kills no VM. Scenario files always have true.
  bool oom_killer = false;
  Baseline baseline = Baseline::same_hosts;
  std::vector<PaperFigure> paper;
};

/// Sets one value of the file, even if the file does not contain it. Examples of keys:
/// "link.bandwidth_mb_s", "conf.migration.mode", "hosts.pm0.overhead" (pm0: an entry's `name`).
struct Override {
  std::string key, value;
};

/// `folder`: relative paths of traces start there.
std::variant<Scenario, config::Faults> read_scenario(std::string_view text,
                                                     const std::vector<Override>& overrides = {},
                                                     const std::string& folder = {});
/// The keys are those of conf.yaml. `rules` adds to the scenario's rules.
std::variant<Scenario, config::Faults> with_settings(Scenario scenario,
                                                     const std::vector<Override>& settings);
/// An error in an override has no line number. The error names the override instead.
std::variant<Scenario, config::Faults> load_scenario(const std::string& path,
                                                     const std::vector<Override>& overrides = {});

}  // namespace drivers::sim
