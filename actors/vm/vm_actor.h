// One VM: it runs on a host, or is on its way to another one.
//
// The actor runs the three rules of paper §III-C, under every policy:
//
// 1. The hold: after a migration, the VM stays where it is for a while.
// 2. The return threshold: after its hold, a VM with a low load asks to be consolidated. It makes
//    no move that saves power unless it asks.
// 3. The ticket: when the policy answers with a target, the VM asks that host for an admission
//    ticket. It migrates only with a ticket.
//
// on() takes an event and returns a change. Source: design.md §1 and §6.
#pragma once

#include <algorithm>

#include "actors/base/reason.h"
#include "actors/settings.h"
#include "actors/vm/flapping.h"

namespace actors {

/// A load that has been above the return threshold for this long is no burst.
inline constexpr Duration kSteadyAfter{300'000};

/// The policy's rules for when a VM may leave a host.
struct StayTerms {
  Duration hold{};  ///< the policy does not move a VM for this long after it came
  static void fields(auto& archive, auto& self) { archive("hold_ms", self.hold); }
  friend bool operator==(const StayTerms&, const StayTerms&) = default;
};

// Events.
struct Placed {  ///< libvirt shows the VM there, but not by a migration of ours
  HostId host;
  StayTerms terms;
  bool moved = false;             ///< the VM may have just migrated, so its hold begins now
  reactor::Instant held_until{};  ///< by an earlier controller
};
struct Movable {  ///< says whether the VM can move (no `why_not`: it can); may be repeated
  std::optional<Reason> why_not;
};
struct Measure {                  ///< the VM's load; see listens() for when it is sent
  std::optional<Mcores> average;  ///< none: too few samples
  std::int64_t vcpus = 1;
  Mcores lowest{};  ///< its lowest load in the last kSteadyAfter; needed only above the threshold
};
struct Target {  ///< the policy or an operator has chosen a host for the VM
  HostId host;
  Motive motive = Motive::idle;
  Reason why;
};
struct Queued {  ///< the VM waits in the queue of its target
  Reason why;
};
struct Granted {  ///< the VM got a ticket from its target
  Reason why;
};
struct Declined {  ///< the policy has no target for the VM's request to be consolidated
  Reason why;
};
struct Refused {  ///< the VM does not go to its target: that has no room, or it no longer has to
  Reason why;
};
struct Scheduled {  ///< the VM gets one of the pool's migration slots, or must wait for one
  std::optional<Reason> why_not;
};
struct ToldToStop {};
struct MigrationBegan {
  Reason why;  ///< names the method
};
struct FoundMoving {  ///< the VM was found in a migration that we did not follow until now
  HostId source;
  StayTerms terms;  ///< the terms of the source host
  HostId target;
  Reason why;
};
struct CameTo {  ///< its migration is complete
  HostId host;
  StayTerms terms;
  Reason why;
};
struct MoveFailed {  ///< the VM did not move as planned: a failure, or it went elsewhere
  Reason why;
};
struct Broke {  ///< its migration is stranded, or the VM is lost and will be started again
  Reason why;
};
struct Vanished {
  Reason why;
  std::optional<HostId> last_on{};  ///< the VM's last host; none: the host that the actor knows
};
using VmEvent = std::variant<Placed, Movable, StayTerms, Measure, Target, Declined, Queued, Granted,
                             Refused, Scheduled, ToldToStop, MigrationBegan, FoundMoving, CameTo,
                             MoveFailed, Broke, Vanished, reactor::Tick>;

enum class VmState {
  unknown,    ///< seen, but its load is not known yet
  running,    ///< runs on its host
  pending,    ///< has asked its target for a ticket
  waiting,    ///< has a ticket, and waits for both hosts and a migration slot
  moving,     ///< migrates
  stranded,   ///< its migration broke
  unmanaged,  ///< nemuri does not move it
  gone
};
constexpr auto names(VmState) {
  return std::array{"unknown"sv, "running"sv,  "pending"sv,   "waiting"sv,
                    "moving"sv,  "stranded"sv, "unmanaged"sv, "gone"sv};
}

/// A migration needs a slot from its target check until it ends or breaks.
enum class Slot { none, awaited, held };
constexpr auto names(Slot) {
  return std::array{"none"sv, "awaited"sv, "held"sv};
}

struct VmChanged {  ///< `from` == `to`: an event without a change of state
  VmState from, to;
  Reason reason;
  /// True if the VM asks the admission of its target for a ticket.
  bool asks_for_ticket() const { return to == VmState::pending && from != to; }
  friend bool operator==(const VmChanged&, const VmChanged&) = default;
};

/// A VM's standing request to be consolidated.
struct ReturnRequest {
  reactor::Instant since{};
  bool is_steady = false;  ///< the VM is above its threshold, but its load is no burst
  static void fields(auto& archive, auto& self) {
    archive("since", self.since)("steady", self.is_steady);
  }
};

/// The load below which a VM asks to be consolidated.
Mcores return_threshold(const Settings& settings, std::int64_t vcpus);

class VmActor {
 public:
  std::optional<VmChanged> on(reactor::Instant now, const Settings& settings, const VmEvent& event);

  VmState state() const { return state_; }
  reactor::Instant since() const { return since_; }
  const HostId& host() const { return host_; }  ///< where it runs
  /// The host that the VM moves to, or in whose queue it waits. Empty: there is none.
  const HostId& target() const { return target_; }
  /// The reason for the VM's requested or running move.
  Motive motive() const { return motive_; }
  Slot slot() const { return slot_; }
  /// None: the VM does not ask to be consolidated.
  const std::optional<ReturnRequest>& request() const { return request_; }
  /// Why the VM asks to be consolidated, by its last Measure. Only if it has a request().
  Reason why_it_asks(const Settings& settings) const;
  /// True if the actor needs a Measure after each sample. Otherwise it needs one only when its
  /// load rises to the threshold, which saves most of the work in a pool of idle VMs.
  bool listens() const;
  std::optional<Mcores> average() const { return average_; }
  /// Since when the VM waits for its slot, without the time in which migrations before it went on.
  reactor::Instant queued_at() const { return std::max(since_, queued_at_); }
  /// True if only other migrations keep the VM waiting, and it has no hurry.
  bool stands_in_line() const {
    return slot_ == Slot::awaited && motive_ != Motive::overload &&
           (awaits_ == ReasonCode::awaits_link || awaits_ == ReasonCode::no_slot);
  }
  /// Why the VM would refuse a Target with this motive now; none: it would follow. Only an operator
  /// may move it during its hold, and a move that saves power needs its request.
  std::optional<Reason> objection(reactor::Instant now, const Settings& settings,
                                  Motive motive) const;
  /// When its holds, its cool-down and its time to shut down are all over.
  reactor::Instant free_at() const { return std::max({hold_until_, cool_until_, stop_until_}); }
  /// None: its hold is over.
  std::optional<Reason> why_held(reactor::Instant now) const;
  /// What the VM waits for, and until when.
  std::optional<Reason> waits(reactor::Instant now) const;
  /// True if a migration to this host failed or never began, and the VM has not migrated since.
  bool failed_to_reach(const HostId& host) const { return std::ranges::count(failed_, host) > 0; }
  /// True if the VM moves back and forth too often.
  bool ping_pong() const { return flapping_.ping_pong(); }

  static void fields(auto& archive, auto& self) {
    archive("state", self.state_)("since", self.since_)("host", self.host_)("target", self.target_);
    archive("motive", self.motive_)("terms", self.terms_)("average", self.average_);
    archive("vcpus", self.vcpus_)("hold_until", self.hold_until_)("cool_until", self.cool_until_);
    archive("retry_at", self.retry_at_)("failures", self.failures_)("unmovable", self.unmovable_);
    archive("stop_until", self.stop_until_)("listed", self.listed_)("refused", self.refused_);
    archive("failed", self.failed_)("slot", self.slot_);
    archive("hold_cause", self.hold_cause_)("awaits", self.awaits_);
    archive("queued_at", self.queued_at_)("request", self.request_);
    archive("reports_hold_end", self.reports_hold_end_)("load_for_ticket", self.load_for_ticket_);
    Flapping::fields(archive, self.flapping_);
  }

 private:
  struct Step {
    VmState to;
    Reason reason;
  };
  using Next = std::optional<Step>;  ///< none: no change to report
  struct Context;                    ///< the data of one call of on()

  void note(const Context& context);
  Next step(Context& context);
  Next on_anywhere(Context& context);
  Next on_unknown() const;
  Next on_running(Context& context);
  Next on_pending(Context& context);
  Next on_waiting(Context& context);
  Next on_moving(Context& context);
  Next on_unmanaged(const Context& context);
  Next placed(const Context& context, const Placed& event);
  Next declined(const Context& context, const Declined& event);
  Step refused(const Context& context, const Refused& event);
  Next follow(const Context& context, const Target& event);
  Next busy_again(const Context& context) const;
  Next report_hold_end(const Context& context);
  void judge_load(const Context& context, const Measure& load);
  Reason why_it_does_not_ask(const Settings& settings) const;
  Next scheduled(const Context& context, const Scheduled& event);
  Step told_to_stop(const Context& context);
  Step found_moving(const FoundMoving& event);
  Step came(const Context& context, const CameTo& event);
  Step move_failed(const Context& context, const MoveFailed& event);
  Next report_flapping(const Context& context);
  void cool(const Context& context, std::int64_t before);
  Reason cools() const;
  void avoid_target();
  void hold(const Context& context, ReasonCode cause = ReasonCode::held);
  void extend_hold(reactor::Instant until, ReasonCode cause);
  VmState home() const { return listed_ ? VmState::running : VmState::unknown; }
  bool at_rest() const;

  VmState state_ = VmState::unknown;
  reactor::Instant since_{};
  HostId host_, target_;
  Motive motive_ = Motive::idle;
  Slot slot_ = Slot::none;
  StayTerms terms_;  ///< of its host
  std::optional<Mcores> average_;
  std::int64_t vcpus_ = 1;
  reactor::Instant hold_until_{};  ///< end of the hold after a move, or after being unmanaged
  ReasonCode hold_cause_ = ReasonCode::held;
  ReasonCode awaits_ = ReasonCode::no_slot;  ///< why it has no slot yet
  reactor::Instant queued_at_{};
  std::optional<ReturnRequest> request_;
  Mcores load_for_ticket_;  ///< its average when it last asked for a ticket
  /// The VM has left an overloaded host, so the tail says what it does at the end of its hold.
  bool reports_hold_end_ = false;
  reactor::Instant cool_until_{};  ///< no migration before this, after a failure or while it flaps
  reactor::Instant stop_until_{};  ///< until then, its guest has time to shut down
  reactor::Instant retry_at_{};    ///< after a refusal: when the VM asks again
  std::int64_t failures_ = 0;      ///< failed migrations in a row
  std::vector<HostId> failed_;     ///< see failed_to_reach()
  std::optional<ReasonCode> refused_;  ///< why the policy has last declined its request
  Flapping flapping_;
  std::optional<Reason> unmovable_;
  bool listed_ = false;  ///< its agent has reported whether it can move
};

}  // namespace actors
