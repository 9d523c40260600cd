// Tells which faults are active now. Each model asks at the place where the real component would
// fail, so a fault needs only one `if` there.
#pragma once

#include <algorithm>
#include <array>
#include <list>
#include <vector>

#include "drivers/sim/scenario.h"
#include "reactor/scheduler.h"

namespace drivers::sim {

class Faults {
 public:
  Faults(const reactor::Scheduler& loop, std::vector<Fault> faults)
      : loop_(loop), faults_(std::move(faults)) {
    for (const Fault& fault : faults_)
      of_kind_[slot(fault.kind)].push_back(&fault);
  }
  Faults(const Faults&) = delete;
  Faults& operator=(const Faults&) = delete;

  bool now(FaultKind kind, const actors::HostId& host = {}) const {
    return in_force(kind, host) != nullptr;
  }
  /// The fault is active, and will still be so after `time`.
  bool lasts(FaultKind kind, const actors::HostId& host, Duration time) const {
    return now(kind, host) && in_force(kind, host, time) != nullptr;
  }
  /// The size (`by`) of the active fault. Zero: no such fault is active.
  Duration by(FaultKind kind, const actors::HostId& host = {}) const {
    const Fault* fault = in_force(kind, host);
    return fault ? fault->by : Duration{0};
  }
  /// The faults of the scenario.
  const std::vector<Fault>& all() const { return faults_; }

  void add(const Fault& fault) {
    of_kind_[slot(fault.kind)].push_back(&added_.emplace_back(fault));
  }
  void remove(FaultKind kind, const actors::HostId& host) {
    std::erase_if(of_kind_[slot(kind)], [&](const Fault* fault) { return fault->host == host; });
  }

 private:
  static std::size_t slot(FaultKind kind) { return static_cast<std::size_t>(kind); }
  const Fault* in_force(FaultKind kind, const actors::HostId& host, Duration ahead = {}) const {
    for (const Fault* fault : of_kind_[slot(kind)]) {
      const Duration t = loop_.now().time_since_epoch() + ahead;
      if (fault->at <= t && t < fault->until && fault->host == host) return fault;
    }
    return nullptr;
  }

  const reactor::Scheduler& loop_;
  std::vector<Fault> faults_;
  std::list<Fault> added_;
  std::array<std::vector<const Fault*>, names(FaultKind{}).size()> of_kind_;
};

}  // namespace drivers::sim
