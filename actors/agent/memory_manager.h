// Shares one host's memory among its guests, within the controller's MemoryPlan. Without a plan, it
// only gives memory back. The agent and the simulator both use it. Pure. Source: design.md §13.
#pragma once

#include "actors/agent/balloon.h"

namespace actors::agent {

struct HostMemory {
  Kib total, available, free_swap;
};

struct MemoryAction {
  enum class Kind {
    set_size,
    set_period,
    pause,
    resume,
    end_pause  ///< somebody else has resumed the VM; refused if it does not run
  };
  Kind kind;
  VmId vm;
  Kib size{};
  reactor::Duration period{};  ///< of the guest's reports
};
using MemoryActions = std::vector<MemoryAction>;

class MemoryManager {
 public:
  void follow(reactor::Instant now, ports::MemoryPlan plan);
  /// Call this each second, with all active domains in the order of their UUIDs.
  MemoryActions step(reactor::Instant now, const HostMemory& host,
                     const std::vector<GuestReading>& guests);
  /// The agent ends. Gives out all that is free. A paused VM stays paused, because it has no room.
  MemoryActions hand_back();
  /// Call this if a `set_size` has failed.
  void refused(const VmId& vm);

  ports::GuestMemory report(const VmId& vm) const;
  /// False in a dry run. A balloon does not prove it, because a guest can forge one.
  bool had_a_plan() const { return plan_.limit > Kib{}; }
  bool has_balloons() const;
  bool has_paused_a_vm() const;
  /// False: it has neither a plan nor a balloon nor a paused VM.
  bool is_active() const { return plan_until_ || has_balloons() || has_paused_a_vm(); }

 private:
  struct Guest {
    GuestReading reading;
    Balloon balloon;
    bool grows = false;         ///< on the host, since the last reading
    reactor::Instant ran_at{};  ///< when it was last seen without our pause
    /// What it took from the host in its last second before our pause. None: an earlier agent has
    /// paused it.
    std::optional<Kib> growth{};

    Levels levels{};
    Kib goal{};
  };

  void expire_plan();
  void read(const std::vector<GuestReading>& readings);
  const Guest* find(const VmId& vm) const;
  Kib sum(const auto& of_guest) const;
  Kib sum(Kib Levels::* level) const;
  Kib capacity() const;
  Kib arriving() const;
  Kib loan() const;
  void share(Kib kept_free, MemoryActions& out);
  void set_goals(Kib capacity, Kib kept_free);
  void limit_growth(Kib capacity);
  std::vector<Guest*> takers(bool in_danger);
  bool may_grow_again(const Guest& guest, Kib danger) const;
  void prevent_kill(Kib fall, MemoryActions& out);

  reactor::Instant now_{}, try_resume_at_{};
  HostMemory host_{};
  ports::MemoryPlan plan_{.overhead = ports::kQemuOverhead};
  std::optional<reactor::Instant> plan_until_;
  std::vector<Guest> guests_;  ///< sorted by UUID
};

}  // namespace actors::agent
