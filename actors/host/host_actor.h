// One host: what its agent reports, the connection to its libvirt, its power state, and whether it
// is ready for VMs. The actor knows nothing of other hosts.
//
// Pure: each call adds its changes and effects to the turn. connection.cpp has the agent and
// libvirt. Source: design.md §7.
#pragma once

#include "actors/host/bmc_evidence.h"
#include "actors/host/host_load.h"
#include "actors/host/power_machine.h"
#include "actors/host/rejections.h"
#include "actors/host/sample_guard.h"
#include "actors/messages/host_record.h"
#include "actors/messages/inhibitors.h"

namespace actors {

struct Turn;

/// What a host actor may know of the current turn.
struct HostContext {
  reactor::Instant now;
  const Settings& settings;
  std::int64_t epoch;  ///< of this controller
  Turn& out;
  Inhibitors& inhibitors;
  reactor::Instant reads_since;  ///< see TurnContext
};

/// What the pool wants of a host.
struct Demand {
  std::int64_t vms = 0;               ///< VMs that run or may run here, or are coming
  std::int64_t residents = 0;         ///< VMs that have their home here
  bool leads = false;                 ///< this controller leads the pool
  bool may_act = false;               ///< and it may begin something new
  bool reserve = false;               ///< the host stays awake for the next busy VM
  bool may_test = false;              ///< no other host is in a wake test
  std::int64_t watched = 0;           ///< of `vms`: those that nemuri only looks for here
  bool may_sleep = true;              ///< false: another manager could still start a VM here
  std::optional<Reason> inhibited{};  ///< an inhibitor needs the host awake
  bool reboot = false;                ///< `nemuri reboot` waits for the end of this boot
  bool stays_off = false;             ///< it may be dead, so nothing wakes it now
};

/// The connection to a host's libvirt. It is closed while the host sleeps.
struct Connection {
  enum class State { closed, connecting, connected };
  friend constexpr auto names(State) {
    return std::array{"closed"sv, "connecting"sv, "connected"sv};
  }

  State state = State::closed;
  std::string uri;
  reactor::Instant since{};  ///< when it was last connected
  std::string verified_uri;  ///< the last URI that led to the right machine; empty: none yet
  /// Set from when the host's name led to the wrong machine until it leads to the right one.
  std::optional<Reason> rejected;

  static void fields(auto& archive, auto& self) {
    archive("state", self.state)("uri", self.uri)("since", self.since);
    archive("verified_uri", self.verified_uri)("rejected", self.rejected);
  }
};

/// In a wake test, an empty host sleeps and is woken again. `asked`: by an operator. A host that
/// powers off sleeps a second time, to find out whether its clock can switch it on.
enum class WakeTest { none, asked, running };
constexpr auto names(WakeTest) {
  return std::array{"none"sv, "asked"sv, "running"sv};
}

class HostActor {
 public:
  /// Its entry in conf.yaml.
  const HostConfig& config() const { return config_; }
  /// False if conf.yaml forbids it, or if other machines need the host.
  bool may_sleep() const { return profile_.may_sleep; }
  /// True if the host would go to sleep once it is empty.
  bool sleeps_if_empty() const { return may_sleep() && !profile_.next_cycle_at; }
  const PowerProfile& profile() const { return profile_; }
  /// About how long the host needs until it can run VMs, if it is woken now.
  Duration ready_in() const { return ready_in_; }
  HostState state() const { return power_.state(); }
  reactor::Instant since() const { return power_.since(); }
  const PowerMachine& power() const { return power_; }
  const BmcEvidence& bmc() const { return bmc_; }
  /// True if a BMC that belongs to this host has said "off" for long enough.
  bool is_proven_off(reactor::Instant now) const;
  /// The last report of its agent.
  const std::optional<ports::HostInfo>& info() const { return info_; }
  BootId boot() const { return info_ ? info_->boot : BootId{}; }
  const Connection& connection() const { return connection_; }
  bool connected() const { return connection_.state == Connection::State::connected; }
  /// A host counts as awake for some seconds after its libvirt has stopped answering.
  bool answers() const { return connected() && state() == HostState::awake; }
  /// When its last sample arrived, even one that was ignored.
  reactor::Instant heard_at() const { return own_sample_at_; }
  std::string libvirt_uri(const Settings& settings) const;
  const HostRecord& record() const { return record_; }
  bool in_maintenance() const { return record_.in_maintenance(); }
  const Rejections& rejections() const { return rejections_; }
  /// A VM was lost on its way to this host. The host gets no other VMs until this time.
  std::optional<reactor::Instant> quarantined_until() const { return quarantined_until_; }
  WakeTest wake_test() const { return test_; }
  /// Services that other machines need: "ceph-osd, corosync". The saved ones, if none runs now.
  std::string duties() const;
  bool runs_controller() const;
  /// Why the host stays awake although no VM needs it: see PowerMachine::left_awake().
  std::optional<Reason> left_awake(reactor::Instant now, const PowerSettings& settings) const {
    return power_.left_awake(now, profile_, settings);
  }
  /// True if only the pool's demand keeps the awake host from going to sleep now.
  bool would_sleep(reactor::Instant now, const PowerSettings& settings) const {
    return state() == HostState::awake &&
           (test_ != WakeTest::none || power_.idle(now, profile_, settings));
  }
  /// The agent refuses an epoch below the one it reports. Ours can be lower after Redis has lost
  /// its data. A false report affects no other host.
  std::int64_t epoch_for(std::int64_t ours) const {
    return std::max(ours, info_ ? info_->epoch : 0);
  }

  void configure(const HostContext& context, HostConfig config);
  /// Takes the record of an earlier controller, or of this host's earlier name.
  void load(const HostContext& context, const HostRecord& record);
  /// Decides whether the host sleeps or wakes. Call it after any other call, and again at the time
  /// that it returns.
  reactor::Instant reconcile(const HostContext& context, const HostLoad& load,
                             const Demand& demand);
  /// The record, or the copies that are saved with it, must be written to the store.
  void save_soon() { unsaved_ = true; }
  bool must_save(reactor::Instant now) const { return unsaved_ && now >= save_at_; }
  void save(const HostContext& context, SavedCopies copies);

  // The agent and libvirt.
  /// Adds the sample to `load`. False: the sample is old, or cannot be true.
  bool take(const HostContext& context, const ports::HostSample& sample, HostLoad& load);
  void read_info(const HostContext& context);
  void read_info_at(reactor::Instant when);
  /// True if `info` comes from another machine, while the old one still needs the name: its agent
  /// may still report, or VMs run at its address. Somebody has probably copied agent.ini.
  bool is_foreign(const ports::HostInfo& info, reactor::Instant now, reactor::Instant leads_since,
                  bool has_vms) const;
  void take(const HostContext& context, const ports::HostInfo& info);
  /// Another agent runs on this host's machine, and may have written its info.
  void distrust_info(const HostContext& context);
  void accept_connection(const HostContext& context, const std::string& machine);
  void connection_lost();
  /// The host's name leads to the wrong machine. The actor tries again after the pause.
  void reject_connection(const HostContext& context, const Reason& why, Duration pause);
  /// Forgets the boot, and also the machine. Otherwise two hosts could never swap their names.
  void forget_identity(bool machine);
  void disconnect(const HostContext& context);

  // The results of its effects.
  void take(const HostContext& context, const ports::Reply& reply);
  /// No `command`: it may not have reached the agent.
  void suspend_sent(const HostContext& context, const std::optional<CommandId>& command,
                    std::string detail);
  void wake_failed(const HostContext& context, std::int64_t attempt, std::string detail);
  void power_read(const HostContext& context, std::optional<ports::Power> power);
  /// `names_other_host`: the BMC reports the UUID of another host of the pool.
  void bmc_identified(const ports::BmcIdentity& identity, bool names_other_host);

  // People.
  void use(const HostContext& context, ManualUse how);
  void release(const HostContext& context);
  void maintain(const HostContext& context, bool on, std::optional<reactor::Instant> until);
  /// True if the host sleeps or falls asleep, and its clock is set to wake it (`power.max_sleep`).
  bool has_alarm() const;
  /// Wakes the host although it is in maintenance. Only a running host can cancel its alarm.
  void wake_to_end_alarm(const HostContext& context);
  /// Begins a maintenance without an end, so that nemuri does not wake the host.
  void declare_dead(const HostContext& context);
  /// nemuri cuts its power, so it must not be woken afterwards.
  void expect_power_off() {
    note_power(LastPower::switched_off);
    bmc_.note_power_cut();
  }
  void ask_wake_test();
  void cancel_wake_test(const HostContext& context, std::string why);

  // Readiness for VMs.
  /// The record is saved with this before the host sleeps.
  void add_probe_vm(const VmId& vm) { record_.add_probe_vm(vm); }
  void quarantine(reactor::Instant until) { quarantined_until_ = until; }
  /// `if_ready`: the line for the tail if this makes the host ready.
  void set_rejections(const HostContext& context, Rejections next, ReasonCode if_ready);

  /// Adds a line about this host to the tail.
  void report(const HostContext& context, Reason reason, std::optional<HostState> from = {}) const;

  static void fields(auto& archive, auto& self) {
    archive("config", self.config_)("profile", self.profile_)("power", self.power_);
    archive("guard", self.guard_)("info", self.info_)("info_wanted", self.info_wanted_);
    archive("read_info_at", self.read_info_at_)("own_sample_at", self.own_sample_at_);
    archive("connection", self.connection_)("suspend_command", self.suspend_command_);
    archive("slept_boot", self.slept_boot_)("test", self.test_)("test_at", self.test_at_);
    archive("rejections", self.rejections_)("quarantined_until", self.quarantined_until_);
    archive("record", self.record_)("unsaved", self.unsaved_)("save_at", self.save_at_);
    archive("reported_idle", self.reported_idle_)("test_alarm_ms", self.test_alarm_);
    archive("ready_in_ms", self.ready_in_)("bmc", self.bmc_);
  }

 private:
  void count_swap_writes(const HostContext& context, const ports::HostInfo& info);
  void update_profile(const HostContext& context);
  void report_sleep_mode(const HostContext& context) const;
  Duration time_until_ready(reactor::Instant now) const;
  void connect(const HostContext& context);
  bool has_fresh_sample(const HostContext& context, const HostLoad& load) const;
  Needed needed(const HostContext& context, const Demand& demand);
  void follow_inhibitors(const HostContext& context, const Demand& demand);
  void report_idle(const HostContext& context, bool may_act);
  void tell(const HostContext& context, const HostEvent& event);
  void send(const HostContext& context, ports::CommandKind kind);
  void changed(const HostContext& context, const HostChanged& change, Duration took);
  HostRecord& edit_record();
  void note_power(LastPower power);
  void tell_last_power(const HostContext& context);
  /// True if the last report says that a person stopped the agent or shut the host down.
  bool was_stopped() const;

  // These are in bmc_evidence.cpp.
  void check_bmc(const HostContext& context);
  void judge_reading(const HostContext& context, std::optional<ports::Power> power);

  // These are in wake_test.cpp.
  bool may_begin_test(const HostContext& context) const;
  void begin_test(const HostContext& context);
  bool must_test_alarm() const;
  std::optional<Duration> test_sleep(const PowerSettings& settings) const;
  void judge_test(const HostContext& context, const HostChanged& change,
                  std::optional<Duration> woke_in);
  void judge_alarm(const HostContext& context, const HostChanged& change);

  HostConfig config_;
  PowerProfile profile_;
  Duration ready_in_{};
  PowerMachine power_;
  BmcEvidence bmc_;
  SampleGuard guard_;
  std::optional<ports::HostInfo> info_;
  bool info_wanted_ = false;
  reactor::Instant read_info_at_{};   ///< the info is not read before this time
  reactor::Instant own_sample_at_{};  ///< when the last sample of the recorded boot arrived
  Connection connection_;
  std::optional<CommandId> suspend_command_;
  BootId slept_boot_;  ///< the boot in which it fell asleep; empty: not known
  WakeTest test_ = WakeTest::none;
  /// Set if the test is about the clock. From the test's begin: when its alarm rings.
  std::optional<Duration> test_alarm_;
  reactor::Instant test_at_{};  ///< no test begins by itself before this time
  Rejections rejections_;
  std::optional<reactor::Instant> quarantined_until_;
  HostRecord record_;
  bool unsaved_ = false;
  reactor::Instant save_at_{};
  std::optional<ReasonCode> reported_idle_;  ///< only prevents repeated lines
};

/// The pause after which a host's info may be read again. The journal stores each info, so we read
/// at most about 32 KB a second. That is a pause of 6 s for 1 000 VMs.
Duration pause_after(const ports::HostInfo& info);

}  // namespace actors
