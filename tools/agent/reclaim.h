// Carries out what the Reclaimer decides, and takes the guests' page samples. The work runs on
// threads, because Linux waits for the disk. Source: swap.md.
#pragma once

#include <map>

#include "actors/agent/reclaimer.h"
#include "reactor/loop.h"
#include "reactor/thread_pool.h"
#include "tools/agent/counters.h"
#include "tools/agent/guest_cgroup.h"
#include "tools/agent/guest_pages.h"
#include "tools/agent/swap_space.h"

namespace tools::agent {

class Reclaim {
 public:
  Reclaim(reactor::Loop& loop, const AgentSettings& settings, actors::Kib ram);

  void follow(std::optional<actors::ports::MemoryPlan::Reclaim> plan);
  /// Call this each second. Returns a reading for each domain.
  const actors::agent::GuestReadings& take(const actors::agent::HostMemory& host,
                                           const DomainList& domains);
  /// Adds the needs, the swapped memory and the pressure.
  void complete(actors::ports::HostSample& sample) const;
  /// In coarse steps, so that the host's info seldom changes.
  actors::ports::SwapSpace space() const;
  /// True if the host has swap for guests.
  bool has_swap() const { return swap_.space.size > actors::Kib{}; }

 private:
  struct Guest {
    std::int64_t started = 0;  ///< of its QEMU
    actors::Kib size;
    std::string cgroup;
    SwapReader reader;
    std::optional<GuestPages> pages;                ///< none: a thread has them
    actors::Kib need{};                             ///< of its sample
    std::optional<reactor::Duration> cold_after{};  ///< see Reclaimer::cold_after()
    actors::Kib to_swap_out{}, to_swap_in{};  ///< actions that wait for a thread, or for `pages`
    bool has_failed = false;                  ///< only prevents repeated lines in the log
  };

  Guest* guest_of(const DomainCounters& domain);
  using Work = std::function<Failure(GuestPages&)>;

  void fetch(const actors::VmId& vm);
  /// Gives the writer its next job, if it is free. The guests take turns.
  void write_next();
  /// Empty: the writer has nothing to do for this guest.
  Work writing_for(Guest& guest);
  /// Lends the guest's pages to `work`.
  void work_on(const actors::VmId& vm, reactor::ThreadPool& thread, Work work);
  void finish(const actors::VmId& vm, GuestPages pages, const Failure& failure);
  void protect_guests();

  reactor::Loop& loop_;
  const AgentSettings& settings_;
  const actors::Kib ram_;
  ApprovedSwap swap_;
  FaultLatency fault_latency_;
  actors::Kib used_by_others_;  ///< of the approved swap
  reactor::Instant read_swap_at_{};
  actors::agent::Reclaimer reclaimer_;
  std::map<actors::VmId, Guest> guests_;
  actors::agent::GuestReadings readings_;
  bool protects_ = false;  ///< some guest has a memory.low from us
  actors::VmId last_written_{};
  bool is_writing_ = false;
  /// A guest that waits for its pages must not wait for the writes of others, too.
  reactor::ThreadPool writer_, fetcher_;
};

}  // namespace tools::agent
