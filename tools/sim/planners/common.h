// What the published planners share. Most of their papers assume that all hosts are on. So the
// rules here for waking and emptying hosts are ours, and they are the same for all planners.
//
// No planner here moves VMs that a rule keeps together.
#pragma once

#include "tools/sim/planners/planners.h"

namespace planners {

using actors::ClusterView;
using actors::HostView;
using actors::Mcores;
using actors::Motive;
using actors::VmView;
using actors::VmViews;
using reactor::Duration;
using reactor::Instant;
using HostViews = std::vector<HostView*>;
using namespace std::chrono_literals;

/// Shares of a host's CPU. The gap between them keeps VMs from moving back and forth.
struct Limits {
  double overloaded = 0.9;  ///< as in the paper of 2011
  double fill = 0.8;        ///< a host takes VMs up to this load
};

/// A policy that looks at the cluster every 10 s, and does nothing in all other turns.
class Planner : public actors::Policy {
 public:
  actors::Plan plan(ClusterView& cluster) final;

 protected:
  /// Makes its moves in `cluster`.
  virtual void review(ClusterView& cluster) = 0;
  /// True in every third review, unless hosts are still being emptied.
  bool is_time_to_consolidate(const ClusterView& cluster) const;

 private:
  std::optional<Instant> review_at_;
  std::int64_t reviews_ = 0;
};

double ratio(std::int64_t part, std::int64_t whole);
/// The share of the host's CPU that it needs, with `more` added. It can be above 1.
double cpu_share(const HostView& host, Mcores more = {});
/// False for a host with a single VM, because a move would not help it.
bool is_overloaded(const HostView& host, const Limits& limits);
/// Hosts that are on anyway, the emptiest first.
HostViews hosts_in_use(ClusterView& cluster);
/// The host's VMs that may move now, and have no move in this plan.
VmViews movable_on(ClusterView& cluster, const HostView& host);
/// The movable VMs whose move would relieve the host. Idle VMs count only if it lacks memory.
VmViews worth_moving(ClusterView& cluster, const HostView& host);

/// Whether the filters allow the move. Does not check the room.
bool is_allowed(const ClusterView& cluster, const VmView& vm, const HostView& to);
/// True if VMs leave the host already. Part of its room then exists only in the view, and a move
/// that counts on it would wait until its plan is out of date.
bool is_sending(const HostView& host);
bool can_take(const ClusterView& cluster, const VmView& vm, const HostView& to,
              const Limits& limits);
/// Lower is better.
using Rank = std::function<double(const HostView&)>;
/// The best host in use that can take the VM. If there is none, an empty host. Null: no host.
HostView* target_for(ClusterView& cluster, const VmView& vm, const Limits& limits,
                     const Rank& rank);
/// The rank of Best Fit: the host with the least room is the best.
double least_room(const HostView& host);
void send(ClusterView& cluster, VmView& vm, HostView& to, Motive motive);

/// Raises the load of each VM in the view to `expected`, so that the next steps plan for it.
void expect_loads(ClusterView& cluster, const std::function<Mcores(const VmView&)>& expected);
/// Moves the busiest VMs away from each overloaded host, by Best Fit.
void relieve_overloads(ClusterView& cluster, const Limits& limits, Motive motive);
/// Empties each host whose VMs all fit on other hosts in use, the emptiest first, by Best Fit.
/// Source: Beloglazov and Buyya 2012, "host underloading detection".
void consolidate(ClusterView& cluster, const Limits& limits);

std::unique_ptr<Planner> make_sandpiper(const Setup& setup);
std::unique_ptr<Planner> make_threshold(const Setup& setup);
std::unique_ptr<Planner> make_trend(const Setup& setup);
std::unique_ptr<Planner> make_turning_points(const Setup& setup);
std::unique_ptr<Planner> make_entropy(const Setup& setup);
std::unique_ptr<Planner> make_network_aware(const Setup& setup);
std::unique_ptr<Planner> make_genetic(const Setup& setup);

}  // namespace planners
