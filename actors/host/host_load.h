// Load of one host and its VMs: their averages, and how fresh they are.
//
// Averages use the host's own clock, and each sample is weighted by its duration.
// VMs are stored in the order in which a sample lists them, so the next sample needs no search.
// Source: design.md §1, §5 "Time"; bench.md (predicted slot).
#pragma once

#include <utility>

#include "actors/history/load_history.h"
#include "actors/ports/facts.h"
#include "actors/settings.h"

namespace actors {

/// The CPU that a VM needs. That of several VMs is the sum.
struct CpuDemand {
  Mcores now;    ///< the average of the window; on a saturated host, with what it probably lacks
  Mcores lack;   ///< the part of `now` that is a guess
  Mcores usual;  ///< the expected average of the next hour, without `rise`
  Mcores rise;   ///< see Outlook
  Mcores peak;
  std::int64_t variance = 0;

  /// `times` is 1 or -1.
  void add(const CpuDemand& other, std::int64_t times = 1);
  static void fields(auto& archive, auto& self) {
    archive("now", self.now)("lack", self.lack)("usual", self.usual)("rise", self.rise);
    archive("peak", self.peak)("variance", self.variance);
  }
};

class HostLoad {
 public:
  /// Adds a sample that was read at `now`. Returns false and changes nothing if it is not newer
  /// than the last one. A late sample is accepted, and sampled_at() shows when it was taken. The
  /// offset between the host's clock and ours is estimated as the smallest delay since its boot.
  bool take(reactor::Instant now, const ports::HostSample& sample, const Settings& settings,
            std::optional<Mcores> capacity = {});

  /// When the last sample was taken, on the loop's clock; none: no sample of this boot yet.
  std::optional<reactor::Instant> sampled_at() const;
  const BootId& boot() const { return boot_; }
  std::int64_t revision() const { return revision_; }

  std::optional<Mcores> average(const Settings& settings) const;
  std::optional<Mcores> average(const VmId& vm, const Settings& settings) const;
  /// The VMs whose average is at least `limit`, in the order of their UUIDs.
  std::vector<VmId> vms_from(Mcores limit) const;
  /// The host's average over all samples of the window, also those from before a restart().
  Mcores recent() const;
  /// The CPU that the host used for other things than VMs, in the last sample.
  Mcores own() const;
  /// A VM's part of the host's average. It is smaller than the VM's own average while the host's
  /// window contains time before the VM came.
  struct Share {
    Mcores cpu;
    bool full = false;  ///< the host's window contains no time before the VM came
  };
  Share share(const VmId& vm, const Settings& settings) const;
  /// The VM's load in the last sample; 0 if it is not in it.
  Mcores latest(const VmId& vm) const;
  Mcores latest() const { return latest_; }
  /// Zero if the VM is not in the last sample.
  CpuDemand demand(const VmId& vm) const;
  /// The sum for all VMs in the last sample, plus the host's own use.
  const CpuDemand& demand() const { return demand_ ? *demand_ : demand_.emplace(sum_up()); }
  /// CPU for which all vCPUs together have waited in the last sample.
  Mcores latest_wait() const { return latest_wait_; }
  /// CPU that the VM wanted but had to wait for, averaged over about the last window. Only for
  /// people: no decision uses it, and snapshots do not contain it.
  Mcores cpu_wait(const VmId& vm) const;
  /// The sum of cpu_wait() for all VMs here.
  Mcores cpu_wait() const;
  /// I/O in the last sample. Only for people, like cpu_wait().
  ports::Io io() const { return io_; }
  ports::Io io(const VmId& vm) const;
  /// Memory in use in the last sample, by the whole host or by some VMs.
  Kib memory() const { return memory_; }
  Kib memory(const VmId& vm) const;
  Kib memory_with_swapped(const std::vector<VmId>& sorted) const;
  /// What everything except the VMs uses. It is the lower value of the last two samples, because
  /// one sample can still count the memory of a VM that has just left.
  Kib memory_of_programs() const { return programs_.value_or(Kib{}); }
  ports::MemoryPressure pressure() const { return pressure_; }
  ports::GuestMemory guest(const VmId& vm) const;
  ports::GuestWrites writes(const VmId& vm) const;
  /// What all guests together have in swap.
  Kib swapped() const { return swapped_; }
  /// The guest's highest need since the last take_peak_need().
  Kib peak_need(const VmId& vm) const;
  Kib take_peak_need(const VmId& vm);
  /// True if a guest's peak has risen since the last call.
  bool take_need_rose() { return std::exchange(need_rose_, false); }

  /// Whether the last sample names a VM.
  bool names(const VmId& vm) const { return find(vm) != nullptr; }

  /// Forgets everything, because the host's clock has jumped.
  void forget() { *this = {}; }
  void restart() { window_ = {}; }
  /// The time that the samples of the window cover, since the last restart().
  Duration measured_for() const { return window_.covered; }
  /// Call this when the VM has arrived.
  void came(const VmId& vm, const Outlook& outlook);
  /// Returns the VM's average demand since the last call. None: there was no sample of it.
  std::optional<Mcores> end_slot(const VmId& vm);
  void expect(const VmId& vm, const Outlook& outlook);

  static void fields(auto& archive, auto& self) {
    archive("boot", self.boot_)("revision", self.revision_)("t_ms", self.t_);
    archive("offset", self.offset_);
    Window::fields(archive, self.window_);
    archive("slots", self.slots_)("latest", self.latest_)("vms", self.vms_);
    archive("saturated", self.saturated_)("latest_wait", self.latest_wait_);
    archive("memory_kib", self.memory_)("programs_kib", self.programs_)("pressure", self.pressure_);
    archive("balloons_kib", self.swapped_)("need_rose", self.need_rose_);
  }

 private:
  /// The CPU figures of one sample.
  struct Slot {
    Duration t{}, dt{};
    Mcores cpu;
    std::vector<Mcores> vms;  ///< in the order of `vms_`
    static void fields(auto& archive, auto& self) {
      archive("t", self.t)("dt", self.dt)("cpu", self.cpu)("vms", self.vms);
    }
  };

  /// Sums for the host or for one VM, over the slots since its average last started again.
  struct Window {
    Duration covered{};
    std::int64_t mcore_ms = 0;

    /// A negative `dt` takes a slot out.
    void add(Duration dt, Mcores cpu);
    /// The mean, if the CPU time is spread over at least `time`.
    Mcores mean(Duration time = {}) const;
    /// None: the samples cover too little of the window.
    std::optional<Mcores> average(const Settings& settings) const;
    static void fields(auto& archive, auto& self) {
      archive("covered_ms", self.covered)("mcore_ms", self.mcore_ms);
    }
  };

  struct VmLoad {
    VmId vm;
    Mcores latest;
    Kib memory;
    Window window;
    Window slot{};  ///< see end_slot()
    Mcores lack{};
    Outlook outlook{};
    ports::GuestMemory guest{};
    Kib peak_need{};
    ports::GuestWrites writes{};
    std::int64_t wait_ucores = 0;  ///< see cpu_wait()
    ports::Io io{};

    void learn_wait(reactor::Duration dt, Mcores latest_wait);
    CpuDemand demand(bool saturated) const;
    static void fields(auto& archive, auto& self) {
      archive("vm", self.vm)("latest", self.latest)("memory_kib", self.memory);
      Window::fields(archive, self.window);
      archive("slot", self.slot)("lack", self.lack)("outlook", self.outlook);
      ports::GuestMemory::fields(archive, self.guest);
      archive("peak_need_kib", self.peak_need);
      ports::GuestWrites::fields(archive, self.writes);
    }
  };

  CpuDemand sum_up() const;
  Kib memory_without_vms() const;
  std::vector<Mcores> drop_oldest();
  void take_vms(const ports::HostSample& sample);
  void line_up(const std::vector<ports::VmSample>& vms);
  const VmLoad* find(const VmId& vm) const;
  VmLoad* edit(const VmId& vm);

  BootId boot_;
  std::int64_t revision_ = 0;
  reactor::Duration t_{};                    ///< time of the newest sample, on the host's clock
  std::optional<reactor::Duration> offset_;  ///< loop clock minus host clock
  std::vector<Slot> slots_;                  ///< oldest first; ten or so
  Window window_;
  Mcores latest_, latest_wait_;
  mutable std::optional<CpuDemand> demand_;  ///< derived; after most samples, nobody asks for it
  bool saturated_ = false;  ///< in the last sample, the host used nearly all its CPU
  Kib memory_, swapped_;
  ports::MemoryPressure pressure_{};
  bool need_rose_ = false;
  ports::Io io_;
  std::optional<Kib> programs_;
  std::vector<VmLoad> vms_;
};

}  // namespace actors
