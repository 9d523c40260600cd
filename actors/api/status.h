// What the controller knows about the pool. actors/views/ fills these structs.
#pragma once

#include "actors/api/protocol.h"
#include "actors/host/host_actor.h"
#include "actors/messages/change.h"
#include "actors/messages/inhibitors.h"
#include "actors/messages/reboot_plan.h"
#include "actors/vm/vm_actor.h"

namespace actors::api {

/// Why something waits.
struct Wait {
  std::string why{};                    ///< for people
  std::optional<ReasonCode> code{};     ///< for programs
  std::optional<Duration> clears_in{};  ///< none: only an event ends the wait
  static void fields(auto& archive, auto& self) {
    archive("why", self.why)("code", self.code)("clears_in_ms", self.clears_in);
  }
};

/// How well a host, or one of its wake methods, has worked.
struct WakeCounts {
  std::int64_t tried = 0;                         ///< wakes that were tried
  std::int64_t woke = 0;                          ///< wakes that succeeded
  std::optional<std::int64_t> reliability_pct{};  ///< for a host: of its last 32 wakes
  std::optional<Duration> p50{};                  ///< median time of a wake
  std::optional<Duration> p95{};                  ///< 95th percentile
  static void fields(auto& archive, auto& self) {
    archive("tried", self.tried)("woke", self.woke)("reliability_pct", self.reliability_pct);
    archive("p50_ms", self.p50)("p95_ms", self.p95);
  }
};

struct WakeMethod : WakeCounts {
  std::string name{};  ///< such as `ipmi`
  static void fields(auto& archive, auto& self) {
    WakeCounts::fields(archive, self);
    archive("name", self.name);
  }
};

/// How a host sleeps and wakes.
struct HostPower : WakeCounts {
  bool may_sleep = false;               ///< the settings and its duties allow it
  std::optional<std::string> duties{};  ///< services that other machines need
  ports::SleepMode sleep_mode{};
  std::optional<bool> alarm_works{};  ///< its clock can wake it; none: not tested
  bool wake_tested = false;           ///< a recent wake has shown that it wakes
  std::optional<Duration> woke_ago{};
  std::int64_t sleeps = 0;                 ///< how often it has slept
  bool reserve = false;                    ///< it stays awake for growing load
  std::vector<WakeMethod> wake_methods{};  ///< those that were tried
  static void fields(auto& archive, auto& self) {
    WakeCounts::fields(archive, self);
    archive("may_sleep", self.may_sleep)("duties", self.duties)("sleep_mode", self.sleep_mode);
    archive("alarm_works", self.alarm_works)("wake_tested", self.wake_tested);
    archive("woke_ms_ago", self.woke_ago)("sleeps", self.sleeps)("reserve", self.reserve);
    archive("wake_methods", self.wake_methods);
  }
};

/// The admission tickets of a host.
struct HostAdmission {
  std::int64_t tickets_out = 0;  ///< tickets that VMs hold
  std::int64_t tickets = 0;      ///< their limit
  std::int64_t waiting = 0;      ///< VMs in the queue
  Mcores cpu{};                  ///< for VMs that arrive
  Kib memory{};                  ///< for VMs that arrive
  static void fields(auto& archive, auto& self) {
    archive("tickets_out", self.tickets_out)("tickets", self.tickets)("waiting", self.waiting);
    archive("reserved_mcores", self.cpu)("reserved_kib", self.memory);
  }
};

/// Every VM waits a little for a core, even on an idle host.
inline constexpr Mcores kNotableCpuWait{50};

/// Only a host that is awake reports its use, and that of its VMs.
struct Usage {
  std::optional<Mcores>
      cpu{};  ///< average over the window; for a host whose window has just begun, the last sample
  Mcores cpu_wait{};  ///< CPU that VMs had to wait for
  std::optional<ports::Io> io{};
  static void fields(auto& archive, auto& self) {
    archive("cpu_mcores", self.cpu)("cpu_wait_mcores", self.cpu_wait)("io_bytes_per_s", self.io);
  }
};

struct HostStatus : Usage {
  HostId name{};
  std::optional<Role> role{};  ///< only with the policy `paper2011`
  HostState state{};
  Duration age{};                          ///< time in this state
  Mcores capacity{};                       ///< 0: not known yet
  std::optional<std::int64_t> load_pct{};  ///< share of the capacity in use
  Kib memory{};                            ///< installed
  Kib allocated{};                         ///< maximum memory of its VMs
  Kib memory_used{};                       ///< what counts against the limit
  Kib memory_limit{};                      ///< the most that nemuri admits
  Kib memory_given{};                      ///< what its VMs have now
  Kib memory_needed{};                     ///< what their guests need of that
  std::int64_t vms = 0;                    ///< VMs that run there
  std::int64_t needed_by = 0;              ///< above 0: VMs keep it awake
  bool maintenance = false;
  std::string uri{};  ///< of its libvirt
  Connection::State libvirt{};
  HostPower power{};
  std::optional<Wait> waits{};
  bool schedulable = true;  ///< false: the manager of the VMs puts none there now
  HostAdmission admission{};
  std::optional<std::string> agent_version{};
  std::optional<std::string>
      libvirt_version{};  ///< none: it has not been awake since the controller's start
  std::optional<std::string> qemu_version{};
  static void fields(auto& archive, auto& self) {
    Usage::fields(archive, self);
    archive("name", self.name)("role", self.role)("state", self.state)("for_ms", self.age);
    archive("capacity_mcores", self.capacity)("load_pct", self.load_pct)("memory_kib", self.memory);
    archive("allocated_kib", self.allocated)("memory_used_kib", self.memory_used);
    archive("memory_limit_kib", self.memory_limit)("vms", self.vms)("needed_by", self.needed_by);
    archive("memory_given_kib", self.memory_given)("memory_needed_kib", self.memory_needed);
    archive("maintenance", self.maintenance)("uri", self.uri)("libvirt", self.libvirt);
    archive("power", self.power)("waits", self.waits)("schedulable", self.schedulable);
    archive("admission", self.admission)("agent_version", self.agent_version);
    archive("libvirt_version", self.libvirt_version)("qemu_version", self.qemu_version);
  }
};

/// A VM that runs, or ran when its host last answered.
struct VmStatus : Usage {
  VmId id{};
  std::string name{};
  HostId host{};
  std::optional<HostId> also_on{};  ///< it runs twice
  /// As in the tail. But it is `unreachable` if the VM's host does not answer, and `stopped` if
  /// that host is off.
  std::string state{};
  Duration age{};                           ///< time in this state
  std::optional<std::string> last_error{};  ///< why its last migration failed
  std::int64_t vcpus = 0;
  Kib max_memory{};
  std::optional<Kib> swapped{};  ///< the part of that which is in its host's swap
  std::optional<Kib> need{};     ///< what its guest cannot drop
  std::optional<std::string> why_not_reclaimed{};
  std::optional<HostId> target{};  ///< the host that it moves to
  std::optional<Wait> waits{};
  bool notable = false;  ///< it moves, waits or needs attention, so `nemuri status` lists it
  static void fields(auto& archive, auto& self) {
    Usage::fields(archive, self);
    archive("id", self.id)("name", self.name)("host", self.host)("also_on", self.also_on);
    archive("state", self.state)("for_ms", self.age)("last_error", self.last_error);
    archive("vcpus", self.vcpus)("max_memory_kib", self.max_memory)("target", self.target);
    archive("waits", self.waits)("notable", self.notable)("balloon_kib", self.swapped);
    archive("need_kib", self.need)("why_not_reclaimed", self.why_not_reclaimed);
  }
};

enum class InactiveState { shut_off, incomplete };
constexpr auto names(InactiveState) {
  return std::array{"shut_off"sv, "incomplete"sv};
}

/// A VM that runs nowhere.
struct InactiveVmStatus {
  VmId id{};
  std::string name{};
  HostId host{};  ///< where it was last, or will start
  InactiveState state{};
  std::optional<Wait> waits{};           ///< set if nemuri is about to start it
  std::optional<std::string> why_not{};  ///< why it cannot be started now
  std::optional<std::string> start{};    ///< the command that starts it
  static void fields(auto& archive, auto& self) {
    archive("id", self.id)("name", self.name)("host", self.host)("state", self.state);
    archive("waits", self.waits)("why_not", self.why_not)("start", self.start);
  }
};

/// How far the copy of a VM's memory is.
struct PrecopyStatus {
  std::int64_t pass = 0;
  Kib remaining{};                    ///< of this pass
  std::optional<Duration> ends_in{};  ///< a guess; none: the passes do not shrink yet
  std::int64_t throttle_pct = 0;      ///< so much slower the guest runs meanwhile
  static void fields(auto& archive, auto& self) {
    archive("pass", self.pass)("remaining_kib", self.remaining)("ends_in_ms", self.ends_in);
    archive("throttle_pct", self.throttle_pct);
  }
};

/// How far the copy of a VM's local disks is.
struct DiskCopyStatus {
  std::int64_t compared_pct = 0;
  Kib sent{};
  std::optional<Duration> ends_in{};  ///< a guess; none: it has not compared enough yet
  static void fields(auto& archive, auto& self) {
    archive("compared_pct", self.compared_pct)("sent_kib", self.sent)("ends_in_ms", self.ends_in);
  }
};

/// Local disks that a VM has left behind. A return to that host sends only what has changed.
struct OldCopyStatus {
  VmId id{};
  std::string name{};  ///< of the VM; its UUID if no host has the VM
  HostId host{};
  Kib size{};
  Duration age{};  ///< time since the move that left it
  static void fields(auto& archive, auto& self) {
    archive("id", self.id)("name", self.name)("host", self.host)("size_kib", self.size);
    archive("for_ms", self.age);
  }
};

struct MigrationStatus {
  std::string id{};  ///< `manual`: somebody else's; `saved`: an earlier controller's
  std::string vm{};  ///< its name
  HostId source{};
  HostId target{};
  std::string last{};             ///< what happened last
  std::string mode = "unknown";   ///< `auto` (it copies first), `precopy`, `postcopy` or `unknown`
  std::string phase = "unknown";  ///< as in the tail, or `unknown`
  std::optional<Duration> age{};  ///< time since it began
  std::optional<PrecopyStatus> precopy{};  ///< none: no memory is being copied ahead of the VM
  std::optional<DiskCopyStatus> disks{};   ///< none: no local disks are being copied
  static void fields(auto& archive, auto& self) {
    archive("id", self.id)("vm", self.vm)("source", self.source)("target", self.target);
    archive("last", self.last)("mode", self.mode)("phase", self.phase)("for_ms", self.age);
    archive("precopy", self.precopy)("disks", self.disks);
  }
};

struct AlertStatus {
  AlertKind alert{};
  std::string name{};  ///< of the VM, the host or the pool
  std::string host{};  ///< the VM's host
  Duration age{};      ///< time since it began
  std::string text{};
  static void fields(auto& archive, auto& self) {
    archive("alert", self.alert)("name", self.name)("host", self.host)("for_ms", self.age);
    archive("text", self.text);
  }
};

struct InhibitorStatus {
  std::string name{};
  ActorKind actor{};      ///< what it is about
  std::string subject{};  ///< the name of that VM, host or pool
  actors::Inhibit what{};
  Holder holder{};
  std::string why{};
  Duration age{};                       ///< time since it began
  std::optional<Duration> clears_in{};  ///< none: its holder ends it
  static void fields(auto& archive, auto& self) {
    archive("name", self.name)("actor", self.actor)("subject", self.subject)("what", self.what);
    archive("holder", self.holder)("why", self.why)("for_ms", self.age);
    archive("clears_in_ms", self.clears_in);
  }
};

enum class ControllerRole { leader, standby, not_leading };
constexpr auto names(ControllerRole) {
  return std::array{"leader"sv, "standby"sv, "not_leading"sv};
}

struct ControllerStatus {
  std::string name{};     ///< of its machine; empty: it does not report
  std::string address{};  ///< of its port for agents
  ControllerRole role{};
  bool ready = false;    ///< it could take the pool over
  std::string why{};     ///< why it is not ready
  bool answers = false;  ///< this answer comes from it
  static void fields(auto& archive, auto& self) {
    archive("name", self.name)("address", self.address)("role", self.role)("ready", self.ready);
    archive("why", self.why)("this", self.answers);
  }
};

struct RedisStatus {
  std::string master{};  ///< HOST:PORT
  std::int64_t replicas = 0;
  static void fields(auto& archive, auto& self) {
    archive("master", self.master)("replicas", self.replicas);
  }
};

/// The machines that control the pool.
struct ControlPlane {
  std::vector<ControllerStatus> controllers{};
  std::optional<RedisStatus> redis{};          ///< only with Sentinel
  std::optional<Duration> metrics_read_ago{};  ///< none: nobody has read this leader's /metrics
  static void fields(auto& archive, auto& self) {
    archive("controllers", self.controllers)("redis", self.redis);
    archive("metrics_read_ms_ago", self.metrics_read_ago);
  }
};

/// The output of `nemuri status --json` on a standby.
struct Controllers : ControlPlane {
  static constexpr auto kKind = "controllers"sv;
  std::string pool{};
  ControllerRole state{};  ///< of the controller that answers
  std::string why{};       ///< why it does not lead
  static void fields(auto& archive, auto& self) {
    ControlPlane::fields(archive, self);
    archive("pool", self.pool)("state", self.state)("why", self.why);
  }
};

/// The output of `nemuri status --json`.
struct Status : ControlPlane {
  static constexpr auto kKind = "status"sv;
  std::string pool{};
  PoolState state{};
  std::optional<std::string> why{};     ///< why the state is not `leading`
  std::optional<Duration> clears_in{};  ///< the rest of a pause
  bool dry_run = false;
  std::vector<HostStatus> hosts{};  ///< in the order of conf.yaml
  std::vector<VmStatus> vms{};
  std::vector<InactiveVmStatus> shut_off{};
  std::vector<MigrationStatus> migrations{};
  std::vector<AlertStatus> alerts{};  ///< those that are open
  std::vector<InhibitorStatus> inhibitors{};
  std::vector<std::string> warnings{};  ///< about the settings, for people
  std::optional<std::string> repair{};  ///< what `nemuri recover` does now
  std::optional<std::string> reboot{};  ///< what `nemuri reboot` does now, or why it has stopped
  std::vector<OldCopyStatus> old_copies{};
  static void fields(auto& archive, auto& self) {
    ControlPlane::fields(archive, self);
    archive("pool", self.pool)("state", self.state)("why", self.why);
    archive("clears_in_ms", self.clears_in)("dry_run", self.dry_run)("hosts", self.hosts);
    archive("vms", self.vms)("shut_off", self.shut_off)("migrations", self.migrations);
    archive("alerts", self.alerts)("inhibitors", self.inhibitors)("repair", self.repair);
    archive("warnings", self.warnings)("reboot", self.reboot)("old_copies", self.old_copies);
  }
};

/// How far the last `nemuri reboot` has come.
struct RebootStatus {
  static constexpr auto kKind = "reboot"sv;
  RebootPlan plan{};
  std::string text{};                    ///< for people
  std::vector<std::string> waits_for{};  ///< what keeps the step from being done
  static void fields(auto& archive, auto& self) {
    archive("plan", self.plan)("text", self.text)("waits_for", self.waits_for);
  }
};

struct MeterStatus {
  std::string name{};    ///< of the host or switch
  std::string source{};  ///< such as `ipmi` or `http`
  std::int64_t accuracy_pct = 0;
  std::int64_t milliwatts = 0;  ///< the last reading
  Duration age{};               ///< of that reading
  std::string refused{};        ///< why nemuri does not use it; empty: it does
  static void fields(auto& archive, auto& self) {
    archive("name", self.name)("source", self.source)("accuracy_pct", self.accuracy_pct);
    archive("milliwatts", self.milliwatts)("age_ms", self.age)("refused", self.refused);
  }
};

/// The output of `nemuri status --meters --json`.
struct Meters {
  static constexpr auto kKind = "meters"sv;
  std::vector<MeterStatus> meters{};
  static void fields(auto& archive, auto& self) { archive("meters", self.meters); }
};

struct ExplanationLine : Wait {
  std::string about{};  ///< a host, a VM, `now`, `earlier`, `cost` or `label`
  static void fields(auto& archive, auto& self) {
    Wait::fields(archive, self);
    archive("about", self.about);
  }
};

/// The load of a VM for half a minute, or for half an hour if that is more than three hours ago.
struct LoadSpan {
  Duration ago{};  ///< when it began
  Duration length{};
  Mcores cpu{};   ///< what the VM wanted; of a half hour: in its busiest five minutes
  Mcores wait{};  ///< what it waited for; of a half hour: in its worst half minute
  static void fields(auto& archive, auto& self) {
    archive("ago_ms", self.ago)("length_ms", self.length)("cpu_mcores", self.cpu);
    archive("cpu_wait_mcores", self.wait);
  }
};

/// The past of a VM.
struct VmPast {
  VmId id{};
  std::optional<HostId> host{};       ///< where it runs now
  std::vector<LoadSpan> loads{};      ///< the oldest first
  std::optional<Mcores> threshold{};  ///< its return threshold
  static void fields(auto& archive, auto& self) {
    archive("id", self.id)("host", self.host)("loads", self.loads);
    archive("threshold_mcores", self.threshold);
  }
};

/// The output of `nemuri explain --json`.
struct Explanation {
  static constexpr auto kKind = "explanation"sv;
  std::string name{};
  std::string state{};            ///< of the host or VM
  std::optional<Duration> age{};  ///< time in this state
  std::vector<ExplanationLine> lines{};
  std::optional<VmPast> past{};                         ///< only with `since_ms`
  std::optional<std::vector<ExplanationLine>> rules{};  ///< hold, return threshold and tickets
  static void fields(auto& archive, auto& self) {
    archive("name", self.name)("state", self.state)("for_ms", self.age)("lines", self.lines);
    archive("past", self.past)("rules", self.rules);
  }
};

}  // namespace actors::api
