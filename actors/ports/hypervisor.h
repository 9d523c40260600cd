// Access to libvirt on the pool's hosts: connections, domain states, and migrations.
//
// A call returns at once. Its `done` runs exactly once, on the loop, never from inside the call,
// and within the call's time limit. The listener gets the events of domains. Never trust a
// migration's return code alone (design.md §7). Without a connection, calls fail with
// unreachable.
#pragma once

#include "actors/ports/definitions.h"
#include "actors/ports/done.h"
#include "actors/ports/facts.h"
#include "actors/ports/migrator.h"
#include "actors/ports/preflight.h"
#include "actors/ports/vm_snapshots.h"

namespace actors::ports {

/// What can be done with one domain.
enum class DomainAct {
  suspend,         ///< pauses the domain; nothing is lost
  start,           ///< starts it as it is defined there
  destroy,         ///< destroys an incomplete copy of a VM; refused for a complete VM
  abort,           ///< stops a migration that has not switched; on the source
  switch_over,     ///< switches a running migration to postcopy, if migrate() does not do that
  pause_postcopy,  ///< stops the source's side of a broken postcopy, so that it can be resumed
  shut_down,       ///< asks the guest to shut down; refused if the VM migrates or has no definition
  switch_off,      ///< as shut_down, but without asking the guest
  discard,         ///< destroys any copy of a VM, even a complete one
  undefine,      ///< removes a definition and its saved memory; refused if it runs or has snapshots
  set_downtime,  ///< sets the longest pause with which its running precopy may end; on the source
  unpause,       ///< resumes a VM, but only if the agent of another host has paused it
  kill,          ///< as switch_off, but also for a VM that migrates, or for a part of it
};
constexpr auto names(DomainAct) {
  return std::array{"suspend"sv,        "start"sv,     "destroy"sv,    "abort"sv,   "switch_over"sv,
                    "pause_postcopy"sv, "shut_down"sv, "switch_off"sv, "discard"sv, "undefine"sv,
                    "set_downtime"sv,   "unpause"sv,   "kill"sv};
}
constexpr bool stops(DomainAct act) {
  return act == DomainAct::shut_down || act == DomainAct::switch_off;
}

/// What to do with which domain.
struct ActCall {
  HostId host;
  VmId vm;
  DomainAct act = DomainAct::suspend;
  std::optional<std::string> name{};  ///< if set: refused if the domain has another name by now
  reactor::Duration downtime{};       ///< only for set_downtime
};

/// Whether a start from XML also defines the domain on the host.
enum class Definition {
  leave,  ///< does not define it
  add,    ///< defines it, if the VM starts
  only    ///< defines it, and starts nothing; refused if the host has a permanent definition
};

/// What nemuri saves before a migration. It includes secrets.
struct Description {
  std::string xml;                             ///< the domain's migratable XML
  VmSnapshots snapshots{};                     ///< empty for an incomplete copy of a VM
  bool persistent = true;                      ///< false: libvirt forgets the domain when it ends
  std::optional<DefinitionSummary> summary{};  ///< none: the XML is no definition
};

class HypervisorListener {
 public:
  virtual ~HypervisorListener() = default;
  /// The host's libvirt is connected. `status` lists its domains and replaces all earlier events.
  virtual void connected(const HostId& host, HostDomains status) = 0;
  /// The connection was lost. The driver tries again by itself until close().
  virtual void disconnected(const HostId& host, std::string why) = 0;
  virtual void domain_event(EventReport domain_event) = 0;
  virtual void stats(MigrationStats stats) = 0;
};

/// Its migrations are peer-to-peer. It never starts, defines or destroys a VM that other software
/// manages (BlockerKind::other_manager): such calls are refused.
class Hypervisor : public Migrator {
 public:
  /// Connects to the host's libvirt, and again after a loss, until close(). Call it again to change
  /// the URI.
  virtual void open(const HostId& host, const std::string& uri) = 0;
  /// Ends the connection (a host is about to sleep). No disconnected() follows.
  virtual void close(const HostId& host) = 0;

  /// True if the machine at the address of this URI answers at all, if only by a refusal. Errors:
  /// refused (the URI has no TCP address), unreachable (this machine cannot even ask).
  virtual void ping(const HostId& host, const std::string& uri, Done<bool> done) = 0;
  /// True if another machine answers at the witness's address within kWitnessTimeout. Never fails.
  virtual void ping(const Witness& witness, Done<bool> done) = 0;

  /// Reads a domain's state. A missing domain is no error, but `absent`. Errors:
  /// unreachable.
  virtual void look_up(const HostId& host, const VmId& vm, Done<DomainStatus> done) = 0;

  /// Reads how far the domain's outgoing migration is. Errors: refused (none runs, or QEMU has sent
  /// nothing yet), unreachable.
  virtual void read_progress(const HostId& source, const VmId& vm,
                             Done<MigrationProgress> done) = 0;

  /// Reads the domain's definition and snapshots. Errors: busy (the VM runs there, and
  /// somebody migrates it), refused, unreachable.
  virtual void describe(const HostId& host, const VmId& vm, Done<Description> done) = 0;
  /// The same for a VM that is known to rest. It saves the calls that look for a migration.
  virtual void describe_at_rest(const HostId& host, const VmId& vm, Done<Description> done) {
    describe(host, vm, std::move(done));
  }

  /// Removes the metadata of all snapshots, if it is still equal to `saved`. Errors: busy (nothing
  /// was removed), unreachable, outcome_unknown.
  virtual void remove_snapshots(const HostId& host, const VmId& vm, const VmSnapshots& saved,
                                Done<reactor::Unit> done) = 0;
  /// Adds the snapshots that the domain lacks, so the call can be repeated. If the domain has a new
  /// snapshot, that one stays current. Errors: busy, refused, unreachable, outcome_unknown.
  virtual void restore_snapshots(const HostId& host, const VmId& vm, const VmSnapshots& saved,
                                 Done<reactor::Unit> done) = 0;

  /// Reads these DefinitionSummary::state_files. A missing file is no error. Errors: refused,
  /// unreachable.
  virtual void read_files(const HostId& host, const std::vector<std::string>& paths,
                          Done<StateFiles> done) = 0;
  /// Makes the host's files equal to these, so the call can be repeated. It deletes a file without
  /// content, and leaves an equal one alone. With `as_of` (since 1970), it also leaves a file alone
  /// that has changed later. Errors: refused, unreachable, outcome_unknown.
  virtual void write_files(const HostId& host, const StateFiles& files,
                           std::optional<reactor::Duration> as_of, Done<reactor::Unit> done) = 0;

  /// Asks what the host offers, what its VMs need, and which CPU models it can run. Changes
  /// nothing. Errors: unreachable.
  virtual void inspect(const InspectCall& call, Done<Inspection> done) = 0;

  void abort(const HostId& source, const VmId& vm, Done<reactor::Unit> done) final {
    act({source, vm, DomainAct::abort}, std::move(done));
  }
  void switch_over(const HostId& source, const VmId& vm, Done<reactor::Unit> done) final {
    act({source, vm, DomainAct::switch_over}, std::move(done));
  }

  /// Resumes a postcopy over a new connection, after both hosts have reported the failure. The
  /// result and the errors are those of migrate(). `call` is the migration's original call.
  virtual void resume_postcopy(const MigrateCall& call, Done<reactor::Unit> done) = 0;

  /// Acts on one domain. Errors: refused (the domain is not there, or its state does not
  /// allow the action), unreachable, outcome_unknown. A start may take minutes, and its error may
  /// also be `locked`, for a disk.
  virtual void act(const ActCall& call, Done<reactor::Unit> done) = 0;

  /// Starts a domain from its XML. Errors: refused (it is there already, or can't be
  /// started), locked, unreachable, outcome_unknown.
  virtual void start(const HostId& host, const std::string& xml, Definition definition,
                     Done<reactor::Unit> done) = 0;
};

}  // namespace actors::ports
