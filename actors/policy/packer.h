// The search of `pack`: it tries moves in a ClusterView, and keeps those that lower the cost.
//
// All tries of a plan share the view. So a VM that a later step moves again still migrates once,
// straight to the host that stays on.
#pragma once

#include "actors/policy/cost.h"

namespace actors {

class Packer {
 public:
  Packer(ClusterView& cluster, Shortage shortage);

  /// Moves VMs away from the host, as long as that pays within `horizon`. If needed, it uses empty
  /// hosts, and for an overload also makes room on others. `why` gives the reason for each VM.
  using Why = std::function<Reason(const VmView&)>;
  void relieve(HostView& host, Motive motive, Duration horizon, const Why& why);
  /// Like relieve(), but only to hosts that are awake and in use.
  void relieve_at_once(HostView& host, Duration horizon, const Why& why);

  /// Moves all VMs of the host to hosts in use. Returns the change of the cost. None: nothing was
  /// moved, because they do not fit, or the drain cannot pay within `horizon`.
  std::optional<Cost> drain(HostView& host, std::optional<Duration> horizon);

  /// One empty host of each kind, the best first.
  std::vector<HostView*> spare_kinds() const;
  /// Lets VMs move to this empty host, and counts its power.
  void open(HostView& host);

  struct Mark {
    std::size_t steps;
    std::int64_t moved;  ///< VMs that are to end on another host
    Cost cost;
    std::vector<HostView*> targets;
  };
  Mark mark() const {
    return {cluster_.steps(), std::ssize(cluster_.planned().targets), cost_, targets_};
  }
  void undo(const Mark& mark);
  /// How the cost has changed since the mark.
  Cost since(const Mark& mark) const { return cost_ - mark.cost; }

  const CostModel& model() const { return model_; }
  const std::vector<HostView*>& targets() const { return targets_; }
  /// No more VMs go to this host.
  void close(const HostView& host) { std::erase(targets_, &host); }

 private:
  /// VMs that move together.
  struct Group {
    VmViews vms;
    CpuDemand cpu{};
    Kib memory{};
    Bindings bindings{};
    Millijoules migrations{};  ///< 0 for VMs that this plan moves anyway
    bool fits(const HostView& to) const { return to.fits({cpu.now, memory}, bindings); }
    HostView& host() const { return *vms.front()->host; }
  };
  struct Target {
    HostView* host;
    Cost cost;  ///< of the group there
  };
  struct Relief {
    HostView& host;
    Motive motive;
    Duration horizon;
    const Why& why;
    bool doubtful_too;  ///< see is_doubtful()
  };

  std::vector<Group> groups_on(const HostView& host, Motive motive);
  bool is_doubtful(const Group& group, const HostView& to) const;
  Millijoules surcharge(const Group& group, const HostView& to) const;
  bool allows(const Group& group, const HostView& to) const;
  std::optional<Target> best_target(const Group& group, bool doubtful_too);
  std::optional<Target> best_of(const std::vector<HostView*>& hosts, const Group& group);
  void move(const Group& group, HostView& to, Motive motive, const Why& why);
  bool move_with_room(const Group& group, Motive motive, const Why& why);
  bool make_room(HostView& on, const Group& group, Motive motive);
  bool move_best(const Relief& relief);
  void shed(const Relief& relief);
  bool shed_to_spare(const Relief& relief);

  /// The search is for an overload that nothing else has ended.
  bool is_last_resort() const { return model_.shortage() == Shortage::present; }

  ClusterView& cluster_;
  CostModel model_;
  std::vector<HostView*> targets_;  ///< hosts in use, and opened ones
  Cost cost_;                       ///< the change by all moves so far
};

}  // namespace actors
