// Repairs a broken postcopy migration. It stops the source's side, waits until the target has
// failed, too, and resumes the migration over a new connection. After a failure it tries again,
// with growing pauses, up to `resume_tries` times. Then an operator has to help.
//
// A target may not notice that its source is gone. Then the target's agent closes the connection.
// The agent also closes it after a refused resume, because QEMU may not have noticed the break.
//
// looked() takes the states of both hosts and returns the next step. Source: libvirt.md §2, C2 to
// C6, C9; design.md §7.
#pragma once

#include "actors/ports/facts.h"
#include "actors/settings.h"

namespace actors {

enum class ResumeStep {
  wait,
  pause_source,    ///< pause the postcopy, so that both hosts report the failure
  pause_and_end,   ///< pause_source and end_incoming together
  end_incoming,    ///< the target's agent closes the connection; the source is not paused
  tell_half_open,  ///< closing the connection did not help; reported once
  resume,
  tell_stuck,  ///< resuming takes too long, and postcopy does not run again; reported once
  tell_slow,   ///< resuming takes long, but postcopy runs again; reported once
  give_up,     ///< all allowed attempts failed
  tell_waits   ///< nothing could be tried for a long time; reported once
};

/// The VM's state on both hosts.
struct BothEnds {
  ports::DomainState source, target;
  bool job = false;            ///< libvirt on the source has an active migration job
  bool target_unsure = false;  ///< libvirt on the target may not report a failure
};

class PostcopyResume {
 public:
  /// The longest pause between attempts, as a multiple of `resume_wait`.
  static constexpr std::int64_t kMaxWaits = 16;

  /// How long the close command is valid. It expires before the next step, so that it
  /// can never close the new connection of a resume.
  static Duration command_ttl(const MigrationSettings& settings) {
    return settings.half_open_timeout / 2;
  }

  /// Call this when both hosts have answered a poll. Returns the next step. A step that becomes
  /// due between two polls waits for the next one.
  ResumeStep polled(reactor::Instant now, const MigrationSettings& settings, const BothEnds& ends);
  /// Call this on each tick. Returns `wait`, or a step that reports a wait that takes too long.
  ResumeStep waited(reactor::Instant now, const MigrationSettings& settings);
  /// Resuming failed. `begun`: the call reached libvirt, so this attempt counts.
  void failed(reactor::Instant now, const MigrationSettings& settings, bool begun);
  /// Remembers the id of the command to close the connection.
  void command_sent(const CommandId& command) { command_ = command; }
  /// True if this is an older command, whose answer does not matter.
  bool is_old(const CommandId& command) const { return command_ && *command_ != command; }
  /// The agent answered the command. `ended`: it closed the connection.
  void answered(bool ended);
  /// The command may not have reached the agent.
  void command_not_sent() { half_open_.refused = true; }

  std::int64_t tries() const { return tries_; }
  /// A resume is running.
  bool resuming() const { return resuming_since_.has_value(); }
  /// A resume is running, and has not hung for `resume_timeout`.
  bool progresses() const { return resuming() && pace_ != Pace::stuck; }
  /// True while something is being tried, so that polls should be frequent.
  bool at_work() const { return at_work_; }
  /// How long the target has waited for a source that is gone.
  Duration half_open_for(reactor::Instant now) const {
    return now - half_open_.since.value_or(now);
  }
  /// How often the target's agent was told to close the connection.
  std::int64_t commands() const { return half_open_.commands; }
  bool operator_told() const { return half_open_.told; }

  static void fields(auto& archive, auto& self) {
    archive("tries", self.tries_)("gave_up", self.gave_up_)("at_work", self.at_work_);
    archive("not_before", self.not_before_)("command_valid_until", self.command_valid_until_);
    archive("paused_at", self.paused_at_)("resuming_since", self.resuming_since_);
    archive("half_open", self.half_open_)("waits_since", self.waits_since_);
    archive("waits_told", self.waits_told_)("may_hold_on", self.may_hold_on_);
    archive("goes_on", self.goes_on_)("pace", self.pace_)("command", self.command_);
  }

 private:
  enum class Pace { in_time, slow, stuck };
  friend constexpr auto names(Pace) { return std::array{"in_time"sv, "slow"sv, "stuck"sv}; }
  /// A target that waits for a source that is gone.
  struct HalfOpen {
    std::optional<reactor::Instant> since;         ///< none: the target does not wait
    std::optional<reactor::Instant> commanded_at;  ///< when its agent was last told to disconnect
    std::int64_t commands = 0;
    bool refused = false;  ///< the agent refused, or the command was lost
    bool resumed = false;  ///< a resume has been tried during this wait
    bool told = false;     ///< the tail asked an operator for help
    static void fields(auto& archive, auto& self) {
      archive("since", self.since)("commanded_at", self.commanded_at)("commands", self.commands);
      archive("refused", self.refused)("resumed", self.resumed)("told", self.told);
    }
  };

  void note_half_open(reactor::Instant now, const BothEnds& ends);
  ResumeStep step(reactor::Instant now, const MigrationSettings& settings, const BothEnds& ends);
  ResumeStep not_broken(reactor::Instant now, const MigrationSettings& settings,
                        const BothEnds& ends);
  ResumeStep end(ResumeStep how);
  void note_command(reactor::Instant now, const MigrationSettings& settings);
  ResumeStep resume(reactor::Instant now);
  ResumeStep resuming(reactor::Instant now, const MigrationSettings& settings);
  ResumeStep end_old(reactor::Instant now, const MigrationSettings& settings);
  bool may_hide_failure(reactor::Instant now, const MigrationSettings& settings,
                        const BothEnds& ends) const;
  bool command_failed(reactor::Instant now, const MigrationSettings& settings) const;
  ResumeStep make_both_fail(reactor::Instant now, const MigrationSettings& settings);
  ResumeStep end_half_open(reactor::Instant now, const MigrationSettings& settings, Duration waits,
                           ResumeStep how);

  std::int64_t tries_ = 0;
  bool gave_up_ = false;
  bool at_work_ = false;
  reactor::Instant not_before_{};                        ///< earliest time of the next attempt
  std::optional<reactor::Instant> command_valid_until_;  ///< for the close command
  std::optional<CommandId> command_;                ///< id of that command; none: not known yet
  std::optional<reactor::Instant> paused_at_;       ///< when this attempt paused the source
  std::optional<reactor::Instant> resuming_since_;  ///< a resume is running since then
  bool goes_on_ = false;                            ///< postcopy ran again at the last poll
  Pace pace_ = Pace::in_time;                       ///< of the last resume
  HalfOpen half_open_;
  std::optional<reactor::Instant> waits_since_;  ///< nothing could be tried since then
  bool waits_told_ = false;
  bool may_hold_on_ = false;  ///< the target may keep the broken connection
};

}  // namespace actors
