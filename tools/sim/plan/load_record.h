// Collects the CPU loads of VMs in equal steps: from a controller's history, or while `nemuri plan`
// watches the hosts.
#pragma once

#include "actors/history/history.h"
#include "drivers/sim/scenario.h"

namespace planning {

using reactor::Duration;

class LoadRecord {
 public:
  /// `length`: about how long the record will be. A long one has longer steps.
  explicit LoadRecord(Duration length);
  /// All that a controller remembers.
  explicit LoadRecord(const actors::History& history);

  /// The VM had this load from `from` to `until`, which count from the beginning of the record.
  void add(const actors::VmId& vm, Duration from, Duration until, actors::Mcores load);

  /// The time in which at least one VM was measured.
  Duration covered() const;
  /// The VM's loads in that time. Where only others were measured, it has its average. If it was
  /// never measured, it has the load `otherwise`. There is at least one value.
  drivers::sim::LoadTrace trace_of(const actors::VmId& vm, std::int64_t vcpus,
                                   actors::Mcores otherwise) const;

 private:
  struct Step {
    float mcore_ms = 0;
    float ms = 0;
  };

  Duration step_;
  std::map<actors::VmId, std::vector<Step>> vms_;
  std::vector<float> covered_ms_;  ///< of each step, by the VM that has most
};

}  // namespace planning
