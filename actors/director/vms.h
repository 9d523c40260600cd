// Delivers all events to VM actors and admission desks. When a VM changes, this class records the
// change, and updates the admission desk, the VM's old host and the pool's index of VMs.
#pragma once

#include "actors/director/stage.h"

namespace actors {

class Vms {
 public:
  explicit Vms(Stage& stage) : stage_(stage), pool_(stage.pool) {}

  void tell(const VmId& id, const VmEvent& event);
  void tell_desk(const HostId& id, const DeskEvent& event);

  /// Sends a tick to each flapping VM, so that it can report the end of its flapping.
  void tick();
  /// Updates the desks of the hosts in the work queue.
  void measure_desks();
  /// Gives their average load to the host's VMs that need it.
  void measure_vms(const Host& host);

 private:
  void changed(const VmId& id, const Vm& known, const HostId& desk,
               const std::optional<VmChanged>& change);
  void left_state(const VmId& id, VmState from, const HostId& desk);
  void withdraw(const HostId& desk, const VmId& vm);
  void restart_window(Host& host);
  void tell_desk(Host& host, const DeskEvent& event);
  void answer(const HostId& desk, const RequestChanged& change);

  Stage& stage_;
  Pool& pool_;
};

}  // namespace actors
