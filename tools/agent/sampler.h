// Takes samples. A sample is what was used between two readings, about a second apart.
#pragma once

#include <functional>
#include <map>
#include <optional>

#include "reactor/loop.h"
#include "tools/agent/agent_settings.h"
#include "tools/agent/counters.h"
#include "tools/agent/host_reader.h"
#include "tools/agent/local_libvirt.h"

namespace tools::agent {

struct Reading {
  reactor::Duration t{}, wall{};  ///< t: BOOTTIME; wall: since 1970
  HostCounters host;
  std::optional<DomainList> domains;  ///< none: libvirt did not answer in time
  std::map<actors::VmId, ProcessCpu> processes;
};

/// Computes samples from counters.
///
/// If counters cannot be compared, there is no figure instead of a wrong one:
///  * The first reading after a start or a resume gives no sample.
///  * A sample does not contain a VM that has just appeared, or whose counter went back. After a
///    migration, cpu.time begins again on the target (libvirt.md §3) and includes the work of
///    receiving the VM. This work must not count as load of the guest.
///  * While libvirt does not answer, the sample has the VMs of its last answer whose processes
///    still run. Their CPU time comes from the processes.
/// Pure. Source: design.md §5; windows: §1.
class Sampler {
 public:
  /// Returns no sample for the first reading. The caller sets the sample's host, boot and revision.
  std::optional<actors::ports::HostSample> take(const Reading& reading);

  /// Takes a domain list that came too late for its reading. The next samples use these VMs.
  void meet(const DomainList& domains);

  /// Call after a sleep. The next reading is not compared with earlier ones. `seq`
  /// continues.
  void forget();

 private:
  struct Known {
    DomainCounters counters;
    bool fresh = true;  ///< `counters.cpu_us` comes from the last reading
    std::optional<ProcessCpu> process;
  };

  static std::optional<std::int64_t> spent(const Known& was, const DomainCounters& now,
                                           const std::optional<ProcessCpu>& process);
  void see(const Reading& reading, std::vector<actors::ports::VmSample>& samples);
  void see_late(const Reading& reading, std::vector<actors::ports::VmSample>& samples);

  std::optional<Reading> last_;  ///< without domains
  std::map<actors::VmId, Known> known_;
  std::int64_t seq_ = 0;
};

// ---- each second

struct SamplingEvents {
  /// The receiver sets host, boot and revision.
  std::function<void(actors::ports::HostSample)> sample;
  std::function<void(const DomainList&)> domains;  ///< called with each answer of libvirt
  std::function<void()> back;                      ///< libvirt answers again
  /// Also called with each answer, before its sample.
  std::function<void(const HostCounters&, const DomainList&)> memory;
};

/// Takes a sample each second: reads the host's counters, asks libvirt, and passes the sample on.
///
/// Times do not drift if the loop is late. Samples that were missed completely are left out, and
/// `dt` of the next sample is longer. The host's counters are read on the loop, which takes
/// microseconds. libvirt is asked on another thread. If it does not answer within 40 % of the
/// interval, the sample is made without it.
///
/// I/O is read only after every fifth sample, because it costs a call to each QEMU. No sample waits
/// for it: samples repeat the last rates.
class Sampling {
 public:
  Sampling(reactor::Loop& loop, const AgentSettings& settings, LocalLibvirt& libvirt,
           SamplingEvents events);

  void start();  ///< the first sample comes after one interval
  void stop();   ///< no event is reported after this

 private:
  void schedule(reactor::Instant deadline);
  void read();
  void finish(Reading reading, const reactor::Result<DomainList>& domains);
  void take_late(const DomainList& domains);
  void read_io();
  void add_io(actors::ports::HostSample& sample) const;

  reactor::Loop& loop_;
  const AgentSettings& settings_;
  LocalLibvirt& libvirt_;
  SamplingEvents events_;
  Sampler sampler_;
  ProcessReader processes_;
  IoRate host_io_;
  std::map<actors::VmId, IoRate> vm_io_;
  DomainList domains_;  ///< libvirt's last answer
  int run_ = 0;         ///< counts starts and stops; answers for an earlier run are ignored
  bool libvirt_late_ = false, host_unreadable_ = false;
};

}  // namespace tools::agent
