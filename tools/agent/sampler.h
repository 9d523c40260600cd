// Takes samples. A sample is what was used between two readings, about a second apart.
#pragma once

#include <functional>
#include <optional>

#include "tools/agent/domain_watch.h"
#include "tools/agent/memory_manager.h"

namespace tools::agent {

struct Reading {
  reactor::Duration t{}, wall{};  ///< t: BOOTTIME; wall: since 1970
  HostCounters host;
  DomainList domains;
};

/// Computes samples from counters.
///
/// If counters cannot be compared, there is no figure instead of a wrong one:
///  * The first reading after a start or a resume gives no sample.
///  * A sample does not contain a VM whose process has just appeared. After a migration, its CPU
///    time includes the work of receiving the VM, which must not count as load of the guest.
/// Pure. Source: design.md §5; windows: §1.
class Sampler {
 public:
  /// Returns no sample for the first reading. The caller sets the sample's host, boot and revision.
  std::optional<actors::ports::HostSample> take(Reading reading);

  /// Call after a sleep. The next reading is not compared with earlier ones. `seq` continues.
  void forget() { last_.reset(); }

 private:
  std::optional<Reading> last_;
  std::int64_t seq_ = 0;
};

// ---- each second

/// Takes a sample each second, and passes it on. It only reads files of /proc and /sys, so a
/// sample never waits for libvirt.
///
/// Times do not drift if the loop is late. Samples that were missed completely are left out, and
/// `dt` of the next sample is longer.
class Sampling {
 public:
  /// The receiver sets host, boot and revision.
  using Receiver = std::function<void(actors::ports::HostSample)>;

  Sampling(reactor::Loop& loop, const AgentSettings& settings, DomainWatch& domains,
           MemoryManager& memory, Receiver receiver);

  void start();  ///< the first sample comes after one interval
  void stop();   ///< nothing is reported after this

 private:
  void schedule(reactor::Instant deadline);
  void read();

  reactor::Loop& loop_;
  const AgentSettings& settings_;
  DomainWatch& domains_;
  MemoryManager& memory_;
  const Receiver receiver_;
  Sampler sampler_;
  IoRate host_io_;
  int run_ = 0;  ///< counts starts and stops; answers for an earlier run are ignored
  bool host_unreadable_ = false;
};

}  // namespace tools::agent
