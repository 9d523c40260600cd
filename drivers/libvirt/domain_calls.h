// Short libvirt calls that read or change domains. All functions block, so call them on threads of
// the control lane.
#pragma once

#include <atomic>
#include <string>
#include <string_view>
#include <vector>

#include "drivers/libvirt/connection.h"
#include "drivers/xml/domain_xml.h"

namespace drivers::libvirt {

/// A reference to a domain. It also keeps the connection open.
class Domain {
 public:
  Domain(const Conn& conn, const actors::VmId& vm);
  /// Takes over a reference from libvirt.
  explicit Domain(virDomainPtr taken) : domain_(taken, virDomainFree) {}
  /// Null if the lookup failed; see last_fault().
  virDomainPtr get() const { return domain_.get(); }

 private:
  std::unique_ptr<virDomain, int (*)(virDomainPtr)> domain_;
};

/// All domains, running or not, in the order of their ids. Errors: unreachable.
reactor::Result<actors::ports::HostDomains> list(const Conn& conn);

/// Reads the state of one domain (see ports::Hypervisor). Errors: unreachable.
reactor::Result<actors::ports::DomainStatus> look_up(const Conn& conn, const actors::VmId& vm);

/// See ports::Hypervisor. Errors: refused, unreachable.
reactor::Result<actors::ports::MigrationProgress> read_progress(const Conn& conn,
                                                                const actors::VmId& vm);

/// Returns those VMs for which read_facts() would have to wait now (drivers/job_lock.h).
std::vector<actors::VmId> unreadable_among(const Conn& conn, const std::vector<actors::VmId>& vms);

/// Reads the domain's current XML with xml::read_domain(). None: it is gone, or cannot be read.
std::optional<xml::DomainFacts> read_facts(const Conn& conn, const actors::VmId& vm,
                                           const std::string& host_cpu);

inline constexpr std::string_view kMigrates = "you or another program migrates it";

/// See ports::Hypervisor. Errors: busy, refused, unreachable.
reactor::Result<actors::ports::Description> describe(const Conn& conn, const actors::VmId& vm);
reactor::Result<actors::ports::Description> describe_at_rest(const Conn& conn,
                                                             const actors::VmId& vm);

/// libvirt's jobs have no owner, so an abort or a switch would also hit somebody else's migration.
/// `may_run` is true while our own migrate call waits for libvirt's answer. It stays true if the
/// call lost its connection, because the migration may continue.
struct OwnJob {
  std::atomic<bool> may_run = false;
};

/// See ports::Hypervisor. `job` is null if this controller has no recent migrate call for the VM.
/// Errors: refused, unreachable, outcome_unknown.
reactor::Result<reactor::Unit> act(const Conn& conn, const actors::ports::ActCall& wanted,
                                   const OwnJob* job);
reactor::Result<reactor::Unit> start(const Conn& conn, const std::string& xml);
/// Defines the VM and starts it. If it does not start, the definition is removed again.
reactor::Result<reactor::Unit> create(const Conn& conn, const std::string& xml);
/// See ports::Definition::only.
reactor::Result<reactor::Unit> define(const Conn& conn, const std::string& xml);
/// Returns the verb for messages: "suspending", "destroying" and so on.
std::string_view doing(actors::ports::DomainAct act);

/// Asks QEMU whether somebody paused a migrating VM. libvirt sends the same event for this as for
/// the stop at the end of a precopy. Errors: refused (the VM is gone, or QEMU does not answer).
reactor::Result<bool> paused_by_somebody(const Conn& conn, const actors::VmId& vm);

/// True if the VM has file-backed memory, so that a postcopy would lose it. The preflight checks
/// this too, but somebody may attach a DIMM later. False if the definition cannot be read.
bool has_memory_in_file(const Conn& conn, const actors::VmId& vm);

/// The result of start_postcopy(). If somebody has paused the VM meanwhile, it is not switched,
/// because libvirt would make it run again on the target.
enum class Switch { begun, paused_by_somebody };

/// Does not switch a VM with file-backed memory, and aborts its migration if nemuri started it.
/// Errors: refused (file-backed memory, or QEMU does not run the migration), unreachable.
reactor::Result<Switch> start_postcopy(const Conn& conn, const actors::VmId& vm, const OwnJob* job);

/// Why nemuri must not start, define or destroy the VM of this definition. Empty: it may.
std::string why_not_ours(const std::string& xml);

}  // namespace drivers::libvirt
