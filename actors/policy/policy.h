// A policy looks at the cluster and returns a plan. Admission and VM actors check each move (hold,
// ticket, room) and may refuse it.
// Source: design.md §4 "Who decides what"; paper §III-C ("independent of packing algorithms").
#pragma once

#include <functional>
#include <memory>

#include "actors/policy/cluster_view.h"

namespace actors {

/// The policy declines a VM's request to be consolidated, or calls off a move that has not begun.
struct Stay {
  VmId vm;
  Reason why;
};
struct Note {
  HostId host;
  Reason why;
};

/// For each host, the memory that its guests should free by swapping.
using Rooms = std::map<HostId, Kib>;

struct Plan {
  /// The moves to one host begin in this order. A move waits while other VMs leave to make room.
  std::vector<Move> moves{};
  std::vector<Note> drains{};  ///< hosts that are emptied and what that saves, or why not any more
  /// Empty hosts that are awake from now on, although no VM needs them. None: the same as before.
  std::optional<std::set<HostId>> wakes{};
  std::optional<Rooms> rooms{};  ///< none: the same as before
  std::vector<Stay> stays{};
  /// VMs should leave these hosts, but none can. Repeat a note in each plan while it is true; the
  /// tail reports it once.
  std::vector<Note> notes{};
};

class Policy {
 public:
  virtual ~Policy() = default;
  /// When VMs may leave this host, and how many it takes. The default: the hold and the limits of
  /// the settings.
  virtual Terms terms(const Pool& pool, const Host& host) const;
  /// Is called in every turn in which the pool may act, so it must be cheap if there is nothing to
  /// do. It may try moves in `cluster`.
  virtual Plan plan(ClusterView& cluster) = 0;

  /// All that the policy remembers, for snapshots.
  virtual std::string state() const { return {}; }
  /// False: the text is no result of state().
  virtual bool restore(std::string_view state) { return state.empty(); }

  /// For `nemuri explain`: how the policy values a host, or a move that the filters allow.
  virtual std::vector<Reason> explain(ClusterView&, const Host&) const { return {}; }
  virtual std::optional<Reason> explain(ClusterView&, const VmId&, const Host&) const { return {}; }
};

/// Creates the policy with this name. Null: there is no such policy.
using PolicyFactory = std::function<std::unique_ptr<Policy>(std::string_view name)>;
/// The factory for the policies of conf.yaml.
std::unique_ptr<Policy> make_policy(std::string_view name);
/// Names that make_policy() knows.
std::vector<std::string_view> policy_names();

/// The VMs that want to leave a changed host, and do not migrate or prepare for it yet.
std::vector<VmId> queued_to_leave(const ClusterView& cluster);
/// Calls off the moves that wait for a ticket, a wake or a slot, if the overload that caused them
/// has fallen below the limit.
std::vector<Stay> needless_moves(const ClusterView& cluster, std::int64_t limit_pct);

}  // namespace actors
