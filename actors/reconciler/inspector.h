// Finds out which host can run which VM, long before a migration needs it.
//
// A host that has not answered is assumed to be able to run the VM. If that is wrong, libvirt
// refuses the migration before anything moves, so it costs one failed attempt. If nemuri waited for
// sleeping hosts, no VM would ever move to them. After a host has woken, nemuri waits for its
// answer for at most kPreflightWait.
#pragma once

#include "actors/reconciler/vms.h"

namespace actors {

class Inspector {
 public:
  Inspector(TurnContext& context, Vms& vms) : context_(context), pool_(context.pool), vms_(vms) {}

  /// Asks about a newly connected host and its VMs.
  void ask(Host& host, const std::vector<ports::DomainStatus>& domains);
  /// Reads the VM's definition on this host again, for example after a start or an edit.
  void ask(const HostId& id, const VmId& vm);
  /// Sends the inspection that is due. Call it for each host in the work queue.
  void refresh(Host& host);
  void take(const input::Inspected& event);

  // These check again whether VMs can move, and tell their actors.
  void judge(const VmId& id);
  /// The VMs that run on this host, or that only this host may be able to take.
  void judge_around(const Host& host);
  /// The VMs about which the host's agent reports something new.
  void judge_listed(const Host& host);

  /// The VMs that share a disk, or a label that is over a limit. The other VMs may have ended.
  void tick();

  static void fields(auto& archive, auto& self) {
    archive("unplaceable", self.unplaceable_)("sharing", self.sharing_);
  }

 private:
  void send(Host& host);
  void learn(Host& host, const ports::Inspection& inspection);
  void learn_cpus(Host& from, const std::vector<ports::GuestCpu>& cpus);
  std::optional<Reason> find_shared_disk(const VmId& id, const Vm& vm);
  std::optional<Reason> find_label_fault(const VmId& id, const Vm& vm);
  std::optional<Reason> why_unmovable(const VmId& id, Vm& vm);
  std::optional<std::string> find_alternative(const VmId& id, Vm& vm);

  TurnContext& context_;
  Pool& pool_;
  Vms& vms_;
  std::set<VmId> sharing_;      ///< see tick()
  std::set<VmId> unplaceable_;  ///< each other host has its own reason against them
};

}  // namespace actors
