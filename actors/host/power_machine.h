// The power state of a host actor: when it sleeps and wakes, and what happens if that fails.
//
// Pure: on() takes an event and the time and gives back a change and effects. Source: design.md §7.
#pragma once

#include "actors/base/reason.h"
#include "actors/host/waking.h"
#include "actors/messages/host_record.h"
#include "actors/ports/agent_commands.h"
#include "actors/ports/host_wake.h"

namespace actors {

// Events. Needed, Connected, Sampled, SamplesIgnored, ReportedDown and Recorded describe a state
// and may repeat. The others happen once.
struct Needed {
  std::int64_t vms = 0;      ///< VMs that run here, are coming, or still have memory here
  bool may_suspend = false;  ///< false: nemuri has no fresh data, or does not know its VMs yet
  bool unknown = false;      ///< no host info yet; nemuri may wake the host to get it
  std::optional<Duration> test_sleep{};  ///< in a wake test: nemuri wakes the host after this time
  bool reserve = false;                  ///< the host stays awake for the next busy VM
  std::int64_t watched = 0;              ///< of `vms`: a mere search for a VM does not count as use
  bool reboot = false;                   ///< the host is empty, and must reboot now
};
struct Connected {
  bool up = false;  ///< libvirt answers
};
struct Sampled {                         ///< a fresh sample; sent only after the agent's info
  std::optional<reactor::Instant> at{};  ///< when it was taken; none: now
};
struct SamplesIgnored {  ///< why its samples are ignored (sample_guard.h)
  std::optional<Reason> why;
};
struct ReportedDown {};  ///< its agent's last report was that the host goes to sleep
struct Recorded {
  LastPower power = LastPower::unknown;
};
struct CommandAnswered {  ///< the answer of the agent
  ports::ReplyKind kind = ports::ReplyKind::accepted;
  ports::RefusalKind refusal = ports::RefusalKind::none;
  std::string detail;
};
struct CommandLost {  ///< the command could not be written to Redis
  std::string detail;
};
struct WakeFailed {  ///< the request could not be sent
  std::int64_t attempt = 0;
};
struct ManualUse {    ///< a person or another tool uses the host
  std::string how;    ///< for people: "somebody woke it"
  bool wake = false;  ///< wants the host awake, also if it sleeps or falls asleep
  std::optional<reactor::Instant> until{};  ///< end of the use; none: now + power.manual_grace
  friend bool operator==(const ManualUse&, const ManualUse&) = default;
};
struct Inhibited {  ///< its inhibitor; with `manual_use`, only a grace
  std::optional<Reason> why;
};
struct Released {};  ///< no person needs the host any more, so a failed wake is not repeated
struct PowerRead {
  std::optional<ports::Power> power;  ///< none: not known
};
using HostEvent = std::variant<Needed, Connected, Sampled, SamplesIgnored, ReportedDown, Recorded,
                               CommandAnswered, CommandLost, WakeFailed, ManualUse, Inhibited,
                               Released, PowerRead, reactor::Tick>;

/// `suspending`, `asleep` and `waking` also mean: shutting down, off and booting.
/// `switched_off`: off, but not by nemuri. Only a person wakes such a host.
enum class HostState { unreachable, awake, suspending, asleep, waking, faulty, switched_off };
constexpr auto names(HostState) {
  return std::array{"unreachable"sv, "awake"sv,  "suspending"sv,  "asleep"sv,
                    "waking"sv,      "faulty"sv, "switched_off"sv};
}

/// True if the host is awake, or nemuri can wake it.
constexpr bool is_usable(HostState state) {
  using enum HostState;
  return state != unreachable && state != faulty && state != switched_off;
}

struct HostChanged {
  HostState from, to;
  Reason reason;
  friend bool operator==(const HostChanged&, const HostChanged&) = default;
};

// Effects. TellAgent is sent only after the journal has the turn. The others do not wait.
struct TellAgent {
  ports::CommandKind kind;
  friend bool operator==(const TellAgent&, const TellAgent&) = default;
};
struct AskPower {
  friend bool operator==(const AskPower&, const AskPower&) = default;
};
/// ManualUse: the host needs a grace.
using HostEffect = std::variant<TellAgent, Wake, AskPower, ManualUse>;

struct HostOutcome {
  std::optional<HostChanged> change;
  std::vector<HostEffect> effects;
  friend bool operator==(const HostOutcome&, const HostOutcome&) = default;
};

/// For the shutdown and the boot of a server together.
inline constexpr std::chrono::minutes kRebootTimeout{20};

class PowerMachine {
 public:
  HostOutcome on(reactor::Instant now, const PowerProfile& profile, const PowerSettings& settings,
                 const HostEvent& event);

  /// Before this time, the controller did not read the host's samples. Call this before on().
  void count_silence_from(reactor::Instant time) { reads_since_ = time; }

  HostState state() const { return state_; }
  reactor::Instant since() const { return since_; }
  /// Why the host should go to sleep now; none: it should not. Looks only at its own state.
  std::optional<Reason> idle(reactor::Instant now, const PowerProfile& profile,
                             const PowerSettings& settings) const;
  /// Why the host stays awake although no VM needs it: a person used it recently, or a sleep would
  /// be too costly now.
  std::optional<Reason> left_awake(reactor::Instant now, const PowerProfile& profile,
                                   const PowerSettings& settings) const;
  /// When the host should go to sleep if nothing changes; `max()`: never. Only for an awake host.
  reactor::Instant idle_at(const PowerProfile& profile, const PowerSettings& settings) const;
  /// When the actor wants to be called again if nothing happens; may be too early.
  /// None: only after an event.
  std::optional<reactor::Instant> due(const PowerProfile& profile,
                                      const PowerSettings& settings) const;
  bool is_connected() const { return connected_; }
  /// True if the host has sent a fresh sample since this controller started.
  bool heard_once() const { return sampled_.has_value(); }
  bool reads_off() const { return power_ == ports::Power::off; }
  const std::optional<Reason>& inhibited() const { return inhibited_; }
  /// True if the agent refused a command to sleep, and no suspend has been confirmed since.
  bool refused_sleep() const { return refused_; }
  /// True if the last command to go down was a reboot.
  bool reboots() const { return reboots_; }
  /// True if somebody has asked for a wake, and the host is not awake yet.
  bool is_wanted() const { return wanted_; }
  /// The last wake: what was tried, and since when.
  const Waking& last_wake() const { return waking_; }

  static void fields(auto& archive, auto& self) {
    archive("state", self.state_)("since", self.since_)("until", self.until_);
    archive("sampled", self.sampled_)("reads_since", self.reads_since_);
    archive("disconnected_at", self.disconnected_at_);
    archive("connected", self.connected_)("empty_since", self.empty_since_)("vms", self.vms_);
    archive("may_suspend", self.may_suspend_)("failures", self.failures_)("waking", self.waking_);
    archive("suspend_notice_at", self.suspend_notice_at_)("asked_power", self.asked_power_);
    archive("not_before", self.not_before_)("down", self.down_)("unknown", self.unknown_);
    archive("test_sleep_ms", self.test_sleep_)("reserve", self.reserve_);
    archive("sample_fault", self.sample_fault_)("inhibited", self.inhibited_);
    archive("refused", self.refused_)("wanted", self.wanted_)("last_power", self.last_power_);
    archive("power", self.power_)("released_at", self.released_at_)("in_use", self.in_use_);
    archive("reboots", self.reboots_);
  }

 private:
  struct Step {
    HostState to;
    Reason reason;
  };
  using Next = std::optional<Step>;  ///< none: the state does not change
  struct Context;                    ///< the data of one call of on()

  void note(Context& context);
  Next step(Context& context);
  Next on_unreachable(Context& context);
  Next wake_unseen(Context& context);
  Next on_awake(Context& context);
  Next on_suspending(Context& context);
  Next on_asleep(Context& context);
  Next on_waking(Context& context);
  Next on_faulty(Context& context);
  Next on_switched_off(Context& context);
  Next found_off(const Context& context);
  Next came_on(Context& context);
  Next wake_if_needed(Context& context);
  Next give_up_wake(const Context& context);
  Next missing(const Context& context) const;
  Next answered(Context& context, const CommandAnswered& answer);
  Next proven(Context& context);
  Next fell_asleep(const Context& context);
  Step begin_wake(Context& context, Reason reason);
  Step fail(const Context& context, ReasonCode code, std::string detail = {});
  void used(Context& context, const ManualUse& person);
  void poll_power(Context& context);
  reactor::Instant poll_at(const PowerProfile& profile) const;
  std::optional<Reason> postponed(const PowerProfile& profile) const;
  std::optional<Reason> unneeded(reactor::Instant now, const PowerProfile& profile,
                                 const PowerSettings& settings) const;
  bool heard(const Context& context) const;
  bool reads_on(const PowerProfile& profile) const;
  bool must_be_awake() const { return inhibited_ && inhibited_->code != ReasonCode::manual_use; }
  bool is_stuck(const PowerProfile& profile) const;
  bool hangs(const PowerProfile& profile) const;
  reactor::Instant unneeded_at(const PowerProfile& profile, const PowerSettings& settings) const;
  reactor::Instant silent_since() const;
  reactor::Instant missing_at(const PowerSettings& settings) const;
  reactor::Instant verify_at(const PowerProfile& profile, const PowerSettings& settings) const;

  HostState state_ = HostState::unreachable;
  reactor::Instant since_{};                 ///< when the current state began
  reactor::Instant until_{};                 ///< deadline of suspending and waking, end of faulty
  std::optional<reactor::Instant> sampled_;  ///< last fresh sample
  reactor::Instant reads_since_{};
  std::optional<reactor::Instant> disconnected_at_;  ///< when libvirt stopped answering
  bool connected_ = false;
  reactor::Instant empty_since_{};  ///< when `in_use_` last became false
  std::int64_t vms_ = 1;            ///< starts at 1: assume a VM until Needed arrives
  bool in_use_ = true, may_suspend_ = false;
  bool unknown_ = false, reserve_ = false;
  std::optional<Duration> test_sleep_;
  std::optional<Reason> sample_fault_;  ///< why its samples are ignored
  std::int64_t failures_ = 0;           ///< failures in a row
  Waking waking_;
  bool reboots_ = false;  ///< see reboots()
  bool refused_ = false;  ///< see refused_sleep()
  bool down_ = false;     ///< was `asleep`, and has not been `awake` since
  std::optional<reactor::Instant>
      suspend_notice_at_;  ///< when the agent sent the suspend notice in `suspending`
  std::optional<reactor::Instant> asked_power_;
  std::optional<ports::Power> power_;  ///< the last reading in the current state
  LastPower last_power_ = LastPower::unknown;
  std::optional<reactor::Instant> released_at_;  ///< when an operator last told the host to sleep
  reactor::Instant not_before_{};                ///< earliest time of the next suspend
  std::optional<Reason> inhibited_;
  bool wanted_ = false;  ///< a wake is due: `nemuri wake`, or a VM arrived late
};

}  // namespace actors
