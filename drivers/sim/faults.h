// Which faults of the scenario are active now. Each model asks this at the place where the real
// component would fail, so a fault needs only one condition there.
#pragma once

#include <algorithm>
#include <list>
#include <map>
#include <vector>

#include "drivers/sim/scenario.h"
#include "reactor/scheduler.h"

namespace drivers::sim {

class Faults {
 public:
  Faults(const reactor::Scheduler& loop, std::vector<Fault> faults)
      : loop_(loop), faults_(std::move(faults)) {
    for (const Fault& fault : faults_) {
      of_kind_[fault.kind].push_back(&fault);
      all_over_ = std::max(all_over_, fault.until);
    }
  }
  Faults(const Faults&) = delete;
  Faults& operator=(const Faults&) = delete;

  bool now(FaultKind kind, const actors::HostId& host = {}) const {
    return in_force(kind, host) != nullptr;
  }
  /// The size (`by`) of the active fault. Zero: no such fault is active.
  Duration by(FaultKind kind, const actors::HostId& host = {}) const {
    const Fault* fault = in_force(kind, host);
    return fault ? fault->by : Duration{0};
  }
  /// The faults of the scenario.
  const std::vector<Fault>& all() const { return faults_; }

  void add(const Fault& fault) {
    of_kind_[fault.kind].push_back(&added_.emplace_back(fault));
    all_over_ = std::max(all_over_, fault.until);
  }
  void remove(FaultKind kind, const actors::HostId& host) {
    std::erase_if(of_kind_[kind], [&](const Fault* fault) { return fault->host == host; });
  }

 private:
  const Fault* in_force(FaultKind kind, const actors::HostId& host) const {
    const Duration t = loop_.now().time_since_epoch();
    if (t >= all_over_) return nullptr;
    const auto kept = of_kind_.find(kind);
    if (kept == of_kind_.end()) return nullptr;
    const auto found = std::ranges::find_if(kept->second, [&](const Fault* fault) {
      return fault->at <= t && t < fault->until && fault->host == host;
    });
    return found == kept->second.end() ? nullptr : *found;
  }

  const reactor::Scheduler& loop_;
  std::vector<Fault> faults_;
  std::list<Fault> added_;
  std::map<FaultKind, std::vector<const Fault*>> of_kind_;
  Duration all_over_{};
};

}  // namespace drivers::sim
