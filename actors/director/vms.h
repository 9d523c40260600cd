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
  /// Updates the desks of the hosts on the agenda.
  void measure_desks();
  void look_when_free(const VmActor& vm);

  /// Records the change for the tail and the journal.
  void put_on_record(const VmId& id, const VmActor& vm, const VmChanged& change);

 private:
  void moved(const Place& from, const VmActor& vm);
  void left_state(const VmId& id, VmState from, const HostId& desk);
  void withdraw(const HostId& desk, const VmId& vm);
  void changed_place(const VmId& vm, const HostId& from);
  void note_run(const VmId& id);
  void note_unseen_end(const VmId& id, const HostId& on);
  void restart_window(Host& host);
  void tell_desk(Host& host, const DeskEvent& event);
  void answer(const HostId& desk, const RequestChanged& change);

  Stage& stage_;
  Pool& pool_;
};

}  // namespace actors
