// One migration. Events only add to its evidence. reconcile() then decides from the evidence and
// the phase. If the evidence is not clear, it polls both hosts. libvirt's return code alone never
// decides.
//
// Pure. phases.cpp has the work of each phase, disk_phases.cpp that for a VM with local disks, and
// outcome.cpp finds out how the migration ended.
// Source: design.md §7 "A migration"; libvirt.md §1 (order of events), §2 (how it breaks).
#pragma once

#include "actors/base/reason.h"
#include "actors/migration/disk_copy.h"
#include "actors/migration/evidence.h"
#include "actors/migration/phase.h"

namespace actors {

/// Which VM migrates, from where to where, and why. Does not change.
struct MigrationPlan {
  MigrationId id;
  VmId vm;
  HostId source, target;
  ports::MigrationMethod method{};
  Kib memory;  ///< the VM's maximum
  /// The boot ids of both hosts when nemuri began or found the migration. Empty: unknown.
  BootId source_boot{}, target_boot{};
  Duration takes{};                            ///< as estimated when it began
  std::optional<ports::DiskMove> disk_move{};  ///< none: the VM has no local disks
  static void fields(auto& archive, auto& self) {
    archive("id", self.id)("vm", self.vm)("source", self.source)("target", self.target);
    ports::MigrationMethod::fields(archive, self.method);
    archive("memory_kib", self.memory)("takes_ms", self.takes);
    archive("source_boot", self.source_boot)("target_boot", self.target_boot);
    archive("disk_move", self.disk_move);
  }
};

struct PhaseChanged {  ///< `from` == `to`: only reports a new reason
  Phase from, to;
  Reason reason;
  friend bool operator==(const PhaseChanged&, const PhaseChanged&) = default;
};

enum class MigrationEffect {
  save_definition,
  call,
  poll_source,
  poll_target,
  read_progress,
  set_downtime,
  search,  ///< asks all other hosts for the VM
  abort,
  pause_source,
  end_incoming,  ///< the target's agent closes the connection
  resume,
  check_definition,  ///< asks whether Redis still has the VM's definition
  save_third_host,   ///< tells the next controller that a third host has run the VM
  destroy_at_source,
  destroy_at_target,
  kill_at_source,
  kill_at_target,
  undefine_at_source,
  undefine_at_target,
  start_at_source,
  switch_over,
  suspend_source,
  suspend_target,
  order_disks,  ///< sends the order of its DiskCopy
  unpause_target,
  quarantine_target  ///< no other VM moves to the target for a while
};

struct MigrationOutcome {
  std::vector<PhaseChanged> changes;
  std::vector<MigrationEffect> effects;
};

/// How this controller came to follow a migration.
enum class Found {
  begun,      ///< it began the migration itself
  under_way,  ///< a host showed a part of the VM
  nowhere,    ///< no host has shown the VM: it is lost, or was shut down
  ended,      ///< the VM left its source and is gone from its target: lost, or somebody ended it
  confirmed   ///< an operator has asked to resume it
};
constexpr auto names(Found) {
  return std::array{"begun"sv, "under_way"sv, "nowhere"sv, "ended"sv, "confirmed"sv};
}

/// True if a migration with this reason waits for a person.
bool asks_for_operator(ReasonCode code);

class Migration {
 public:
  Migration() = default;
  explicit Migration(MigrationPlan plan) : plan_(std::move(plan)) {}
  /// Follows a running migration that this controller did not start. nemuri restarts a lost VM only
  /// if this controller saw an incomplete copy of it.
  /// `ended`: the VM had already stopped on the target.
  static Migration adopted(MigrationPlan plan, Found how, reactor::Instant now, bool ended = false);

  MigrationOutcome on(reactor::Instant now, const MigrationSettings& settings,
                      const MigrationEvent& event);

  const MigrationPlan& plan() const { return plan_; }
  const Evidence& evidence() const { return evidence_; }
  Phase phase() const;
  bool over() const { return is<phase::Finished>(); }
  /// Null: the VM's memory is not being copied ahead of it.
  const Convergence* precopy() const;
  /// Null: the VM has no local disks, or another controller has copied them.
  const DiskCopy* disk_copy() const { return disks_ ? &*disks_ : nullptr; }
  /// True while the move of the VM's local disks may still succeed, so that it must not be undone.
  bool needs_disks() const;
  /// True if the VM has not left its source, so that its paused copy on the target must go.
  bool gives_up_disks() const { return gives_up_disks_; }
  /// True if the VM has left its source for sure, and waits on its target.
  bool hands_over() const { return is<phase::HandingOver>() && !gives_up_disks_; }
  /// True while a Cancel would stop the migration, and leave the VM where it is.
  bool may_cancel() const;
  /// True if an operator has ended the VM. It may still run when the migration is over.
  bool switches_off() const { return kill_at_.has_value(); }
  /// A guess. If the end is not in sight, the migration will take as long again as it has so far.
  Duration time_left(reactor::Instant now) const;
  /// True if the VM, or its remains, may stay on two hosts until somebody repairs this.
  bool broken() const;
  /// True while nemuri resumes the migration or restarts the VM, and has not asked for help.
  bool repairs_itself() const;
  /// For a VM that runs nowhere: true if it had arrived on the target before it ended.
  bool ended_on_target() const;
  /// The host on which somebody else started the VM, or to or from which they migrated it.
  std::optional<HostId> taken_to() const { return over() ? result().taken_to : std::nullopt; }
  /// Why the migration ended, or the last message about it.
  const Reason& reason() const { return reason_; }
  /// None: libvirt has not sent them, which it does at the end.
  const std::optional<ports::MigrationStats>& stats() const { return stats_; }
  reactor::Instant began_at() const { return began_at_; }
  /// The message that reports the VM's arrival on the target.
  Reason arrival() const;
  Duration downtime() const;
  Duration total() const { return result().at - began_at_; }

  static void fields(auto& archive, auto& self) {
    archive("plan", self.plan_)("found", self.found_)("began_at", self.began_at_);
    archive("phase", self.phase_)("evidence", self.evidence_)("stats", self.stats_);
    archive("call", self.call_)("aborted", self.aborted_)("cause", self.cause_);
    archive("unclear_since", self.unclear_since_)("poll_at", self.poll_at_);
    archive("suspected", self.suspected_)("source_rests", self.source_rests_);
    archive("remains_since", self.remains_since_)("destroying", self.destroying_);
    archive("reported", self.reported_)("reason", self.reason_)("kill_at", self.kill_at_);
    archive("ended_at", self.ended_at_)("undefining", self.undefining_);
    archive("disks", self.disks_)("disks_accepted", self.disks_accepted_);
    archive("gives_up_disks", self.gives_up_disks_);
  }

 private:
  static constexpr auto kMayBeIntentional =
      "not started again, as somebody may have ended or paused it";
  /// Our call of libvirt that migrates the VM.
  enum class Call { running, over, over_after_switch };
  friend constexpr auto names(Call) {
    return std::array{"running"sv, "over"sv, "over_after_switch"sv};
  }
  /// What the last poll suggests. `nowhere`: lost, and no third host has the VM either.
  enum class Suspicion { none, arrived, duplicate, lost, nowhere };
  friend constexpr auto names(Suspicion) {
    return std::array{"none"sv, "arrived"sv, "duplicate"sv, "lost"sv, "nowhere"sv};
  }
  /// The data of one call of on().
  struct Context {
    reactor::Instant now;
    const MigrationSettings& settings;
    const MigrationEvent& event;
    bool polled = false;  ///< both hosts have answered, and nothing has acted on the answers yet
    MigrationOutcome out{};

    template <class T>
    const T* get() const {
      return std::get_if<T>(&event);
    }
    void ask(MigrationEffect effect) { out.effects.push_back(effect); }
  };
  template <class T>
  bool is() const {
    return std::holds_alternative<T>(phase_);
  }
  bool has_called() const { return !is<phase::Preparing>() && !is<phase::CopyingDisks>(); }
  const phase::Finished& result() const { return std::get<phase::Finished>(phase_); }
  const HostId& host(End end) const { return end == End::source ? plan_.source : plan_.target; }
  // The answers to the current poll.
  ports::DomainState source() const { return *evidence_.source.state; }
  ports::DomainState target() const;

  void record(const CallEnded& event, Context& context);
  void record(const ActFailed& event, Context& context);
  void record(const EventReceived& event, Context& context);
  void record(const Polled& event, Context& context);
  void record(const Searched& event, Context& context);
  void record(const StartedElsewhere& event, Context& context);
  void record(const ResumeAsked& event, Context& context);
  void record(const Counted& event, Context&) { stats_ = event.stats; }
  void record(const EndDisconnected& event, Context& context);
  void record(const Cancel& event, Context& context);
  void record(const SwitchOff& event, Context& context);
  void record(const DisksAnswered& event, Context& context);
  void record(const DisksAccepted&, Context&) { disks_accepted_ = true; }
  void record(const auto&, Context&) {}  // the answers that only one phase waits for
  void reconcile(Context& context);
  void kill(Context& context);
  void end_by_operator(Context& context);
  void poll(Context& context);
  bool is_paused_by_owner() const;
  void poll_soon(const Context& context);
  void forget_poll() { evidence_.source.state = evidence_.target.state = std::nullopt; }
  void abort(std::string cause, Context& context);
  void enter(phase::Any next, Reason why, Context& context);
  void report(Reason why, Context& context);

  // phases.cpp. A step must not use its phase's data after it has entered another phase.
  void step(phase::Preparing&, Context& context);
  void step(phase::Copying& copying, Context& context);
  void step(phase::Postcopy&, Context& context);
  void step(phase::Recovering& resume, Context& context);
  void step(phase::Duplicate& duplicate, Context& context);
  void step(phase::Outdated&, Context& context);
  void step(phase::Restarting& restarting, Context& context);
  void step(phase::Finished&, Context&) {}
  void await_switch(phase::Copying& copying, Context& context);
  void watch_precopy(phase::Copying& copying, Context& context);
  void converge(phase::Copying& copying, const ports::MigrationProgress& progress,
                Context& context);
  void take_answers(PostcopyResume& resume, Context& context);
  void take_step(const PostcopyResume& resume, ResumeStep step, Context& context);
  void go_on(Restart& restart, Context& context);
  void take_step(RestartStep step, Context& context);

  // disk_phases.cpp
  void list_disks(Context& context);
  void step(phase::CopyingDisks&, Context& context);
  bool follow_disk_copy(Context& context);
  void step(phase::HandingOver& handover, Context& context);
  bool concludes_with_disks(Context& context);
  void hand_over(Context& context);

  // outcome.cpp
  void conclude(Context& context);
  void conclude(const reactor::Error& error, Context& context);
  void conclude_from_poll(Context& context);
  bool confirmed(Suspicion suspicion, const Context& context);
  bool searched(Context& context);
  void wait_for(const HostId& third, Context& context);
  void found_duplicate(Context& context);
  void found_lost(Context& context);
  std::optional<std::string> why_not_restart() const;
  void stopped(const HostId& host, ports::ShutoffReason how, Context& context);
  bool destroy_remains(Context& context);
  bool remains_too_long(const Context& context) const;
  void arrive(Context& context);
  void fail(Context& context);
  void lose(std::string why, Context& context);
  void taken(const HostId& host, Context& context);

  MigrationPlan plan_;
  Found found_ = Found::begun;
  reactor::Instant began_at_{};
  phase::Any phase_;
  Evidence evidence_;
  std::optional<ports::MigrationStats> stats_;
  Call call_ = Call::running;
  bool aborted_ = false;
  std::string cause_;  ///< why the migration failed, for people

  std::optional<reactor::Instant> unclear_since_;  ///< none: the events are clear, so no polls
  reactor::Instant poll_at_{};
  Suspicion suspected_ = Suspicion::none;
  std::int64_t source_rests_ = 0;  ///< polls in a row with the VM on its source and no job; <= 2

  std::optional<reactor::Instant> remains_since_;  ///< somebody stopped the VM, but a part is left
  bool destroying_ = false;  ///< we asked to destroy this part, and will not ask again
  std::optional<reactor::Instant> kill_at_;   ///< the next attempt; none: the VM is to go on
  std::optional<reactor::Instant> ended_at_;  ///< since then, it has run nowhere after a SwitchOff
  bool undefining_ = false;                   ///< we asked to remove its second definition

  std::optional<DiskCopy> disks_;
  bool disks_accepted_ = false;
  bool gives_up_disks_ = false;

  // The last line of the tail. These only prevent repeated lines.
  Phase reported_ = Phase::preparing;
  Reason reason_;
};

}  // namespace actors
