// Leads the copiers of two hosts through the steps that give the target a copy of a VM's local
// disks, under their real names. It undoes nothing, and does not change the disks' owner: see
// actors/reconciler/disk_settler.h.
//
// Pure. A Migration has one, and so has the move of a VM that is shut off. Source: design.md §18.
#pragma once

#include "actors/base/reason.h"
#include "actors/ports/disks.h"
#include "actors/settings.h"

namespace actors {

struct DiskFailure {
  ports::DiskOutcome outcome = ports::DiskOutcome::failed;
  bool is_of_source = false;
  std::string why{};  ///< for people
  static void fields(auto& archive, auto& self) {
    archive("outcome", self.outcome)("is_of_source", self.is_of_source)("why", self.why);
  }
};

class DiskCopy {
 public:
  struct Plan {
    VmId vm{};
    ports::DiskMove move = 0;
    HostId source{}, target{};
    static void fields(auto& archive, auto& self) {
      archive("vm", self.vm)("move", self.move)("source", self.source)("target", self.target);
    }
  };

  DiskCopy() = default;
  DiskCopy(Plan plan, reactor::Instant now) : plan_(std::move(plan)) { begin(step_, now); }

  /// `may_get_space`: the target has an old copy that may be deleted.
  void take(reactor::Instant now, const ports::DiskAnswer& answer, bool may_get_space);
  /// Call this after each event. Returns true if order() must be sent now.
  bool is_due(reactor::Instant now, const MigrationSettings& settings);
  /// Call this once is_listed(). Until then, neither host has changed anything.
  void go_on(reactor::Instant now) { begin(ports::DiskStep::receive, now); }
  /// A line about the progress, if there is enough to tell.
  std::optional<Reason> take_news(reactor::Instant now);

  const Plan& plan() const { return plan_; }
  /// Its link has only the port.
  ports::DiskOrder order() const;
  bool is_listed() const { return step_ == ports::DiskStep::list && has_ended_; }
  bool is_done() const { return step_ == ports::DiskStep::release && has_ended_; }
  /// Null: the copy goes on, or is done.
  const DiskFailure* failure() const { return failure_ && !fails_at_ ? &*failure_ : nullptr; }
  bool lacks_space() const { return lacks_space_; }
  /// These two lines are for the begin and for the end.
  Reason why_it_copies() const;
  Reason result(reactor::Instant now) const;
  const std::vector<std::string>& mirrored() const { return mirrored_; }
  const ports::DiskProgress& progress() const { return progress_; }
  std::int64_t compared_pct() const;
  /// A guess. None: the source has not compared enough yet.
  std::optional<Duration> time_left() const;

  static void fields(auto& archive, auto& self) {
    archive("plan", self.plan_)("step", self.step_)("has_ended", self.has_ended_);
    archive("files", self.files_)("port", self.port_)("progress", self.progress_);
    archive("mirrored", self.mirrored_)("order_at", self.order_at_)("heard_at", self.heard_at_);
    archive("advanced_at", self.advanced_at_)("sends_since", self.sends_since_);
    archive("told_at", self.told_at_)("told_pct", self.told_pct_);
    archive("lacks_space", self.lacks_space_)("failure", self.failure_);
    archive("fails_at", self.fails_at_);
  }

 private:
  void begin(ports::DiskStep step, reactor::Instant now);
  void advance(reactor::Instant now, const ports::DiskReport& report);
  void fail(reactor::Instant now, const ports::DiskAnswer& answer);
  const HostId& host_of(ports::DiskStep step) const;

  Plan plan_;
  ports::DiskStep step_ = ports::DiskStep::list;
  bool has_ended_ = false;  ///< the step is done, and no other one follows by itself
  std::vector<ports::DiskFile> files_;
  std::int64_t port_ = 0;
  ports::DiskProgress progress_;
  std::vector<std::string> mirrored_;
  reactor::Instant order_at_{}, heard_at_{}, advanced_at_{}, sends_since_{}, told_at_{};
  std::int64_t told_pct_ = -100;
  bool lacks_space_ = false;
  std::optional<DiskFailure> failure_;
  std::optional<reactor::Instant> fails_at_;  ///< until then, the other host may name the cause
};

}  // namespace actors
