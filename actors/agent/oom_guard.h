// Pauses the VMs that take the last memory of a host, because Linux would otherwise kill the
// largest VM. They wait until the controller has moved some VM away. The agent and the simulator
// both use this class. Pure. Source: design.md §13.
#pragma once

#include <map>

#include "actors/agent/guest_reading.h"

namespace actors::agent {

struct PauseAction {
  enum class Kind {
    pause,
    resume,
    end_pause  ///< somebody else has resumed the VM; refused if it does not run
  };
  Kind kind;
  VmId vm;
};
using PauseActions = std::vector<PauseAction>;

class OomGuard {
 public:
  /// See MemoryPlan::excluded. Before the first call, the guard pauses no VM.
  void follow(std::optional<std::vector<VmId>> excluded) { excluded_ = std::move(excluded); }
  bool may_pause() const { return excluded_.has_value(); }
  /// Call this each second.
  PauseActions step(reactor::Instant now, const HostMemory& host, const GuestReadings& readings);

 private:
  struct Guest {
    Kib size{};
    Kib resident{}, swapped{};  ///< the last known figures
    bool is_paused = false;
    bool grows = false;  ///< since the last reading
    /// What it took from the host in its last second before our pause. None: an earlier agent has
    /// paused it.
    std::optional<Kib> growth{};

    /// How much more RAM it can take from the host.
    Kib exposure() const { return std::max(size - resident, Kib{}); }
  };
  using Guests = std::map<VmId, Guest>;

  void read(const GuestReadings& readings);
  std::vector<const Guests::value_type*> takers(bool in_danger) const;
  bool may_grow_again(reactor::Instant now, const Guest& guest, Kib danger) const;

  std::optional<std::vector<VmId>> excluded_;
  Kib ram_{}, headroom_{};  ///< `headroom_`: free RAM and free swap
  reactor::Instant try_resume_at_{};
  Guests guests_;
};

}  // namespace actors::agent
