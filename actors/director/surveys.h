// Finds out which host can run which VM, long before a migration needs it.
//
// A host that has not answered is assumed to be able to run the VM. If that is wrong, libvirt
// refuses the migration before anything moves, so it costs one failed attempt. If nemuri waited for
// sleeping hosts, no VM would ever move to them. After a host has woken, nemuri waits for its
// answer for at most kPreflightWait.
#pragma once

#include "actors/director/vms.h"
#include "actors/messages/input.h"

namespace actors {

class Surveys {
 public:
  Surveys(Stage& stage, Vms& vms) : stage_(stage), pool_(stage.pool), vms_(vms) {}

  /// Asks about a newly connected host and its VMs.
  void ask(Host& host, const std::vector<ports::DomainLook>& domains);
  /// Reads the VM's definition on this host again, for example after a start or an edit.
  void ask(const HostId& id, const VmId& vm);
  /// Sends a survey that had to wait, and repeats the survey if a saved or transient domain is
  /// there, or a VM's definition is still unread. Call it for each host on the agenda.
  void ask_again(Host& host);
  void take(const input::Surveyed& event);
  /// True if the host has answered the survey, or the wait for its answer has timed out.
  bool answered(const HostId& host) const;

  // Checks again whether VMs can move, and tells their actors.
  void judge(const VmId& id);
  void judge_residents(const HostId& host);
  void judge_all();

 private:
  void send(Host& host);
  void learn(Host& host, const ports::Survey& survey);
  void learn_cpus(Host& from, const std::vector<ports::GuestCpu>& cpus);

  Stage& stage_;
  Pool& pool_;
  Vms& vms_;
};

}  // namespace actors
