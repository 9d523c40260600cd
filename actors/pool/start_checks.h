// Whether nemuri may create, start or stop a VM, and the advice if it may not.
#pragma once

#include "actors/pool/pool.h"

namespace actors {

/// Where a VM that is shut off is defined.
struct Defined {
  const Host* last = nullptr;          ///< the VM ran last there; other definitions may be old
  bool named = false;                  ///< `nemuri start` can identify the VM by its name
  std::optional<HostId> may_run_on{};  ///< as in may_run_on()
};

/// All VMs that a host defines, and that run nowhere.
std::map<VmId, Defined> shut_off(const Pool& pool);
/// For people: why `nemuri start` refuses the VM. Empty: it starts the VM on `defined.last`.
std::string why_not_start(const Pool& pool, const VmId& vm, const Defined& defined);
/// True if at most saved memory forbids the start. That memory may be gone, because libvirt sends
/// no event for its removal. nemuri checks it again before the start.
bool may_try_start(const Pool& pool, const Host& host, const VmId& vm);
/// The part of why_not_start() that is about old definitions and saved memory. Empty: the VM may
/// boot on this host. For an autostart, definitions that are known to be old do not count: the
/// owner has chosen this one.
std::string why_not_boot(const Pool& pool, const Host& host, const VmId& vm,
                         StartKind kind = StartKind::start);

/// True if nemuri may now give a VM that is shut off to another host, without an operator's word.
bool moves_definitions(const Pool& pool);
/// The VMs that are shut off on this host in maintenance, and that nemuri is still to move away.
std::vector<VmId> definitions_to_move(const Pool& pool, const Host& host);

/// A host on which the VM runs or may run, because the host has a part of it or does not answer.
/// None: the VM can be started. A host in maintenance that does not answer is skipped, unless its
/// agent's last report lists the VM. For `create`, the same applies to every host that has reported
/// before, and for `autostart` to every host.
std::optional<HostId> may_run_on(const Pool& pool, const VmId& vm,
                                 StartKind kind = StartKind::start);
/// True if the host does not answer, and the VM may run there.
bool may_hide(const Pool& pool, const Host& host, const VmId& vm);
/// The end of a message: "; type `nemuri recover VM`".
std::string type_recover(const std::string& name, const VmId& vm);
/// Returns the message that the VM cannot be started, because it may run on the host `on`.
std::string why_it_may_run(const Pool& pool, const VmId& vm, const HostId& on);
/// True if we do not know yet whether the VM is on this host, but will soon know.
bool is_asked(const Pool& pool, const HostId& id, const VmId& vm);

/// Why this VM of the pool must not be stopped now. Empty: it may. `at_once`: without a shutdown of
/// its guest, which is also possible during nemuri's own migration.
std::string why_not_stop(const Pool& pool, const VmId& vm, bool at_once);
/// Why the VM cannot be created: the pool may already have its name or UUID. Empty: it can.
std::string why_not_create(const Pool& pool, const VmId& vm, const std::string& name);

struct Twin {
  VmId vm;
  HostId host;
  std::string why;  ///< for people
};
/// A running VM with the UUID, the name or a disk of one that libvirt is about to start on `here`.
/// Only other hosts count, and only if libvirt answers there or the agent still sees the VM.
std::optional<Twin> twin_of(reactor::Instant now, const Pool& pool, const HostId& here,
                            const ports::InventoryVm& vm);

/// The advice about an incomplete copy that no migration explains.
Reason why_alone(const Pool& pool, const Host& host, const VmId& id);

}  // namespace actors
