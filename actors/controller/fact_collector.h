// Asks all hosts for the copies of a VM, or of all VMs of a host, and has a plan made from their
// answers. Changes nothing.
#pragma once

#include <list>

#include "actors/controller/surveyor.h"
#include "actors/policy/repair_plans.h"
#include "actors/ports/host_wake.h"
#include "actors/ports/hypervisor.h"

namespace actors::repair {

class FactCollector {
 public:
  using Done = std::function<void(const RepairPlan&, const Findings&)>;

  FactCollector(ports::Hypervisor& hypervisor, ports::HostWake& wake, Surveyor& surveyor,
                std::function<Knowledge()> known)
      : hypervisor_(hypervisor), wake_(wake), surveyor_(surveyor), known_(std::move(known)) {}
  /// `findings` has no answers yet. `done` runs once, perhaps inside this call.
  void look(Findings findings, Done done);

 private:
  struct Look {
    Findings findings;
    Done done;
    std::list<std::pair<Case*, HostId>> left{};
  };
  using At = std::list<Look>::iterator;

  void begin(At look, std::optional<ports::Power> power);
  void ask_next(At look);
  void take(At look, Case& one, const HostId& host, const ports::DomainStatus& status);

  ports::Hypervisor& hypervisor_;
  ports::HostWake& wake_;
  Surveyor& surveyor_;
  std::function<Knowledge()> known_;
  std::list<Look> looks_;
};

}  // namespace actors::repair
