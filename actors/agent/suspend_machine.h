// Decides how an agent answers commands. Simulated agents use it, too. Pure. Source: design.md §5.
#pragma once

#include <algorithm>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "actors/ports/agent_commands.h"
#include "actors/ports/facts.h"

namespace actors::agent {

/// Decides which commands the agent follows. A command must be for this boot, must be recent, and
/// must not come from an old controller.
class CommandValidator {
 public:
  explicit CommandValidator(BootId boot) : boot_(std::move(boot)) {}

  /// Why to refuse the command (as stale_command). None: it is valid. `age` comes from the
  /// clock of Redis, because our own clock may be wrong after a sleep.
  std::optional<std::string> check(const ports::AgentCommand& command, reactor::Duration age) {
    if (command.epoch < epoch_)
      return "epoch " + std::to_string(command.epoch) + ", but " + std::to_string(epoch_) +
             " has been heard: a newer controller is in charge";
    heard(command.epoch);  // even an expired command can reveal a newer controller
    if (command.boot != boot_)
      return "meant for boot " + command.boot.text + ", this is boot " + boot_.text;
    if (age <= command.ttl) return std::nullopt;
    return std::to_string(age.count()) + " ms old, was good for " +
           std::to_string(command.ttl.count()) + " ms";
  }

  /// The highest known epoch. After a start, it comes from the last commands in the stream.
  std::int64_t epoch() const { return epoch_; }
  void heard(std::int64_t epoch) { epoch_ = std::max(epoch_, epoch); }

 private:
  BootId boot_;
  std::int64_t epoch_ = 0;
};

// ---- commands to sleep

struct SleepPlan {
  std::optional<reactor::Duration> wake_after{};  ///< the host's own clock wakes it after this time
  ports::SleepMode mode = ports::SleepMode::suspend;
};
inline SleepPlan plan_of(const ports::AgentCommand& command) {
  return {command.wake_after, command.mode.value_or(ports::SleepMode::suspend)};
}

struct SuspendAsked {
  CommandId command;
  SleepPlan plan{};
};
struct CancelAsked {
  CommandId command;
  std::optional<CommandId> of;  ///< the command to cancel; none: the current command
};
struct AckHeard {
  CommandId of;
};
/// quiet: the host can sleep. in_use: a domain is here. unfit: the host could not sleep, or could
/// not be woken. unknown: libvirt did not answer, or the host's duties have changed since the last
/// host info. person: somebody works at a terminal, or has an image open.
enum class Presence { quiet, in_use, unfit, unknown, person };
struct SleepChecked {
  int look = 0;  ///< copy of CheckSleep::look; answers to earlier checks are ignored
  Presence presence = Presence::unknown;
  std::string detail;
};
struct CameLate {  ///< a domain appeared while the host is falling asleep
  std::string domain;
};
struct SleepEnded {
  std::optional<std::string> failure;  ///< none: the host slept and is awake again
  reactor::Duration slept{};
};
struct TimePassed {};   ///< send this when deadline() is reached
struct Terminating {};  ///< the agent was told to end
using PowerEvent = std::variant<SuspendAsked, CancelAsked, AckHeard, SleepChecked, CameLate,
                                SleepEnded, TimePassed, Terminating>;

struct CheckSleep {  ///< check whether the host can sleep; answer with SleepChecked
  int look = 0;
  SleepPlan plan{};
};
struct Say {
  ports::Reply reply;  ///< the caller sets `host`
};
struct GoDown {};  ///< stop sampling, and write state=down into the host's hash
struct Sleep {     ///< sleep now; answer with SleepEnded, unless the host powers off
  SleepPlan plan{};
};
struct ComeUp {        ///< write new host info, and start sampling again
  bool slept = false;  ///< true: connections and the position in the stream of commands are invalid
};
using PowerAction = std::variant<CheckSleep, Say, GoDown, Sleep, ComeUp>;
using PowerActions = std::vector<PowerAction>;

/// Controls the steps of a command to sleep, from its arrival until the host is awake again:
///
///   up -> looking -> waiting for ack -> looking again -> asleep -> up
///
/// If a step fails, the agent refuses the command and returns to `up`. It checks twice whether a
/// domain is here, because a VM may arrive while the controller's acknowledgement is on its way
/// (design.md §8, rule 1). on() takes an event and returns actions. Do them in their order.
class SuspendMachine {
 public:
  explicit SuspendMachine(reactor::Duration ack_limit) : ack_limit_(ack_limit) {}

  PowerActions on(reactor::Instant now, const PowerEvent& event);

  std::optional<reactor::Instant> deadline() const;
  bool falls_asleep() const { return state_ == State::asleep; }

 private:
  enum class State { up, looking, waiting_for_ack, looking_again, asleep };

  PowerActions handle(reactor::Instant now, const SuspendAsked& event);
  PowerActions handle(reactor::Instant now, const CancelAsked& event);
  PowerActions handle(reactor::Instant now, const AckHeard& event);
  PowerActions handle(reactor::Instant now, const SleepChecked& event);
  PowerActions handle(reactor::Instant now, const CameLate& event);
  PowerActions handle(reactor::Instant now, const SleepEnded& event);
  PowerActions handle(reactor::Instant now, const TimePassed& event);
  PowerActions handle(reactor::Instant now, const Terminating& event);

  PowerActions begin(const SuspendAsked& event);
  PowerActions take_over(reactor::Instant now, const SuspendAsked& event);
  CheckSleep look() { return CheckSleep{++looks_, under_way_.plan}; }
  PowerActions announce(reactor::Instant now);
  PowerActions give_up(ports::RefusalKind refusal, std::string detail);
  bool reported_down() const;

  reactor::Duration ack_limit_;
  State state_ = State::up;
  SuspendAsked under_way_;  ///< the current command; empty in state `up`
  reactor::Instant until_{};
  int looks_ = 0;
};

}  // namespace actors::agent
