// The record of one migration. It follows the events of both hosts. If they are not clear, it
// checks the VM's state on both. libvirt's return code alone never decides.
//
// Pure: on() takes an event and the time and gives back phase changes and effects.
// migration.cpp follows the events, looks.cpp checks both hosts, and lost_vm.cpp handles a loss.
// Source: design.md §7 "A migration"; libvirt.md §1 (order of events), §2 (how it breaks).
#pragma once

#include "actors/migration/clearing.h"
#include "actors/migration/endings.h"
#include "actors/migration/events.h"
#include "actors/migration/phase.h"
#include "actors/migration/recovery.h"
#include "actors/reason.h"
#include "actors/settings.h"

namespace actors {

/// Which VM migrates, from where to where, and why. Does not change.
struct MigrationPlan {
  MigrationId id;
  VmId vm;
  HostId source, target;
  ports::MigrationMode mode = ports::MigrationMode::postcopy;
  Kib memory;  ///< the VM's maximum; the limit of a precopy grows with it
  /// The boot ids of both hosts when nemuri began or found the migration. Empty: unknown.
  BootId source_boot{}, target_boot{};
  static void fields(auto& archive, auto& self) {
    archive("id", self.id)("vm", self.vm)("source", self.source)("target", self.target);
    archive("mode", self.mode)("memory_kib", self.memory);
    archive("source_boot", self.source_boot)("target_boot", self.target_boot);
  }
};

struct PhaseChanged {  ///< `from` == `to`: only reports a new reason
  Phase from, to;
  Reason reason;
  friend bool operator==(const PhaseChanged&, const PhaseChanged&) = default;
};

enum class MigrationEffect {
  keep_definition,
  call,
  look_at_source,
  look_at_target,
  search,  ///< asks all other hosts for the VM
  abort,
  pause_source,
  end_incoming,  ///< the target's agent closes the connection
  resume,
  check_definition,  ///< asks whether Redis still has the VM's definition
  save_third_host,   ///< tells the next controller that a third host has run the VM
  destroy_at_source,
  destroy_at_target,
  start_at_source,
  switch_over,
  suspend_source,
  suspend_target,
  shun_target  ///< no other VM moves to the target for a while
};

struct MigrationOutcome {
  std::vector<PhaseChanged> changes;
  std::vector<MigrationEffect> effects;
};

/// What is known about a migration that this controller did not start.
enum class Found {
  under_way,  ///< a host showed a part of the VM
  nowhere,    ///< no host shows the VM: it is lost, or was shut down
  ended       ///< the VM left its source and is gone from its target: lost, or somebody ended it
};

class Migration {
 public:
  Migration() = default;
  explicit Migration(MigrationPlan plan) : plan_(std::move(plan)) {}
  /// Follows a running migration that this controller did not start. Its mode is unknown before
  /// the switch. So the time limit of a precopy applies, but with `mode: postcopy` nemuri tries to
  /// switch it. nemuri restarts a lost VM only if this controller saw an incomplete copy of it.
  /// `ended`: the VM had already stopped on the target.
  static Migration adopted(MigrationPlan plan, Found how, reactor::Instant now, bool ended = false);

  MigrationOutcome on(reactor::Instant now, const MigrationSettings& settings,
                      const MigrationEvent& event);

  const MigrationPlan& plan() const { return plan_; }
  Phase phase() const { return phase_; }
  bool over() const {
    return phase_ == Phase::complete || phase_ == Phase::stayed || phase_ == Phase::lost ||
           phase_ == Phase::ended;
  }
  /// For a lost VM: true if its owner may have ended or paused it on purpose.
  bool may_be_meant() const { return may_be_meant_; }
  /// For a VM that runs nowhere: true if it had arrived on the target before it ended.
  bool ended_on_target() const;
  /// The VM was started on its source or target during the migration.
  bool started_again() const { return anew_.has_value(); }
  /// The host on which somebody else started the VM, or to or from which they migrated it.
  const std::optional<HostId>& taken_to() const { return taken_to_; }
  /// The first third host that ran the VM during the migration.
  const std::optional<HostId>& ran_on() const { return ran_on_; }
  /// libvirt's id of the VM's domain, as last seen on this host. 0: no domain was seen.
  std::int64_t run_at(End end) const { return end == End::source ? source_run_ : target_run_; }
  /// Why the migration ended, or the last news about it.
  const Reason& reason() const { return reason_; }
  reactor::Instant began_at() const { return began_at_; }
  /// The message that reports the VM's arrival on the target.
  Reason arrival() const;
  Duration downtime() const;
  Duration total() const { return ended_at_ - began_at_; }

  static void fields(auto& archive, auto& self) {
    archive("plan", self.plan_)("phase", self.phase_)("reason", self.reason_);
    archive("began_at", self.began_at_)("stopped_at", self.stopped_at_);
    archive("resumed_at", self.resumed_at_)("ended_at", self.ended_at_);
    archive("doubt_since", self.doubt_since_)("look_at", self.look_at_);
    archive("source_state", self.source_)("target_state", self.target_)("stats", self.stats_);
    archive("source_run", self.source_run_)("target_run", self.target_run_);
    archive("source_job", self.source_job_)("lost_once", self.lost_once_)("there_once",
                                                                          self.there_once_);
    archive("target_job", self.target_job_)("restarted", self.restarted_);
    archive("has_all", self.has_all_)("source_gone", self.source_gone_);
    archive("left", self.left_)("source_switched", self.source_switched_)("rests", self.rests_);
    archive("call_ended", self.call_ended_)("limit_at", self.limit_at_)("detail", self.detail_);
    archive("aborted", self.aborted_)("endings", self.endings_);
    archive("taken_to", self.taken_to_)("ran_on", self.ran_on_)("nowhere_else", self.nowhere_else_);
    archive("owner_paused", self.owner_paused_)("target_spoke", self.target_spoke_);
    archive("adopted", self.adopted_)("recovery", self.recovery_)("clearing", self.clearing_);
    archive("switches", self.switches_)("twice_once", self.twice_once_)("twice", self.twice_)(
        "parted", self.parted_)("anew", self.anew_);
    archive("seen", self.seen_)("may_be_meant", self.may_be_meant_);
    archive("paused_there", self.paused_there_)("remains_since", self.remains_since_);
    archive("destroying", self.destroying_)("switched_in_call", self.switched_in_call_);
  }

 private:
  struct Turn {
    reactor::Instant now;
    const MigrationSettings& settings;
    MigrationOutcome out{};
  };

  void take(const Begin&, Turn& turn);
  void take(const DefinitionKept& event, Turn& turn);
  void take(const CallEnded& event, Turn& turn);
  void take(const ResumeEnded& event, Turn& turn);
  void take(const IncomingOrdered& event, Turn&) { recovery_.ordered(event.order); }
  void take(const IncomingEnded& event, Turn& turn);
  void take(const Destroyed& event, Turn& turn);
  void take(const NotCleared& event, Turn& turn);
  void take(const Heard& event, Turn& turn);
  void take(const Looked& event, Turn& turn);
  void take(const Searched& event, Turn& turn);
  void take(const StartedElsewhere& event, Turn& turn);
  void take(const Counted& event, Turn& turn);
  void take(const EndUnlinked& event, Turn& turn);
  void take(const reactor::Tick&, Turn& turn);

  void source_says(ports::News news, Turn& turn);
  void target_says(ports::News news, Turn& turn);
  void judge(Turn& turn);
  void refuse_repair(Turn& turn);
  void catch_up(ports::DomainState source, ports::DomainState target, Turn& turn);
  void take_step(RecoveryStep step, Turn& turn);
  void take_step(ClearingStep step, Turn& turn);
  void say(Reason reason, Turn& turn);
  void end_incoming(Turn& turn);
  void resume(Turn& turn);
  void look_anew(reactor::Instant now);
  void note_start(End end);
  bool leaves_anew(const Looked& source);
  bool may_go_elsewhere(const Looked& source) const;
  void note_run(const Looked& event);
  void wait_for(const HostId& third, Turn& turn);
  void taken(const HostId& host, Turn& turn);
  void part(ports::DomainState target, Turn& turn);
  void switch_unwatched(Turn& turn);
  ports::MigrationMode mode(const MigrationSettings& settings) const;
  void forget_looks() {
    source_.reset();
    target_.reset();
  }
  void lose(Turn& turn);
  std::optional<std::string> why_not_again() const;
  bool searched(Turn& turn);
  void end(const HostId& host, ports::Ending how, Turn& turn);
  void end(const Endings::Meant& meant, Turn& turn);
  std::optional<End> failed_part() const;
  bool remains_too_long(const Turn& turn) const;
  void destroy_remains(Turn& turn);
  ports::DomainState state_at_target() const;
  bool is_whole_at_source() const;
  bool goes_on_copying() const;
  void checked(const DefinitionKept& event, Turn& turn);
  bool migrates_anew(ports::DomainState source, ports::DomainState target) const;
  void clear(ports::DomainState source, ports::DomainState target, Turn& turn);
  void look(Turn& turn);
  void keep_to_limit(Turn& turn);
  void give_up(Duration limit, Turn& turn);
  bool not_yet_switched() const;
  bool target_may_have_copy() const;
  bool may_have_arrived() const;
  bool was_complete(End end) const;
  void note_pause(ports::News news, Turn& turn);
  void doubt(reactor::Instant now);
  void arrive(Turn& turn);
  void finish(Turn& turn);
  void stay(Turn& turn);
  void move_to(Phase to, Reason reason, Turn& turn);
  Reason summary() const;  ///< requires `stats_`

  MigrationPlan plan_;
  Phase phase_ = Phase::preparing;
  Reason reason_;
  reactor::Instant began_at_{}, ended_at_{};
  std::optional<reactor::Instant> stopped_at_;  ///< when the VM stopped running on the source
  std::optional<reactor::Instant> resumed_at_;  ///< when the VM began to run on the target
  std::optional<reactor::Instant> doubt_since_;
  reactor::Instant look_at_{};  ///< while in doubt: the next look at both ends
  std::optional<ports::DomainState> source_, target_;  ///< states at the last look, while in doubt
  std::int64_t source_run_ = 0, target_run_ = 0;
  bool source_job_ = false, target_job_ = false;  ///< the domain had a job at the last look
  bool lost_once_ = false;   ///< the last look found no complete copy; the next one decides
  bool twice_once_ = false;  ///< the last look found two complete copies; the next one decides
  bool there_once_ = false;  ///< the last look found the VM only on the target
  bool twice_ = false;       ///< two copies were reported
  bool parted_ = false;      ///< the copy on the target was seen paused
  std::optional<End> anew_;  ///< somebody started the VM again there
  std::optional<ports::MigrationStats> stats_;
  bool has_all_ = false;                      ///< the target has all memory
  bool source_gone_ = false;                  ///< the source has removed its copy
  bool left_ = false;                         ///< source or target says that the VM has switched
  bool source_switched_ = false;              ///< the source itself reported the switch
  bool call_ended_ = false;                   ///< the migration call returned, or we made none
  bool switched_in_call_ = false;             ///< the source had switched when the call returned
  bool aborted_ = false;                      ///< we aborted the migration
  std::optional<reactor::Instant> limit_at_;  ///< time limit exceeded: when to act again
  std::int64_t rests_ = 0;  ///< looks in a row with the VM on its source and no job; at most 2
  Endings endings_;
  std::optional<HostId> taken_to_;
  std::optional<HostId> ran_on_;
  bool nowhere_else_ = false;  ///< no other host had the VM at the last search
  bool owner_paused_ = false;  ///< somebody paused the VM after the migration began
  bool paused_there_ = false;  ///< somebody paused the VM on the target
  bool target_spoke_ = false;  ///< the target sent an event about the VM
  bool adopted_ = false;
  std::int64_t switches_ = 0;  ///< tries to switch to postcopy while no migration call of ours runs
  Recovery recovery_;
  bool seen_ = true;  ///< a host shows, or has shown, a part of the VM
  bool may_be_meant_ = false;
  bool restarted_ = false;                         ///< the lost VM was started on its source
  std::optional<reactor::Instant> remains_since_;  ///< somebody ended the VM, but a part is left
  bool destroying_ = false;  ///< we asked to destroy this part, and will not ask again
  Clearing clearing_;
  std::string detail_;  ///< why the migration failed
};

}  // namespace actors
