// Delivers all events to the records of migrations, and carries out the effects that they return.
// When a migration ends, this class tells the VM and both hosts.
#pragma once

#include "actors/reconciler/inspector.h"
#include "actors/reconciler/vms.h"

namespace actors {

class Migrations {
 public:
  Migrations(TurnContext& context, Vms& vms, Inspector& inspector)
      : context_(context), pool_(context.pool), vms_(vms), inspector_(inspector) {}

  // These two pass on what a host reports about a VM. They return true if the host is the source or
  // the target of its followed migration. No `status`: the host did not answer.
  bool observe(const HostId& host, const VmId& vm,
               const std::optional<ports::DomainStatus>& status);
  bool observe(const ports::EventReport& event);
  /// Starts a migration of the VM.
  void begin(const VmId& vm, ports::MigrationMode mode, const Reason& why_this_mode,
             bool with_disks);
  /// Follows a migration that an earlier controller started, and tells its VM.
  void adopt(const VmId& vm, Found found);
  /// Goes on with the copy of local disks that an earlier controller began. False: it cannot.
  bool continue_disk_copy(const VmId& vm);
  /// Resumes a broken postcopy for the repair, also one that somebody else began.
  void resume(const VmId& vm, const Ends& ends, ResumeAsked event);
  /// Changes a migration that this controller does not follow, also in the store. None: drops it.
  void save(const VmId& vm, const std::optional<Operation>& operation);
  /// Stops the VM's migration, if it has one and that is still safe.
  void cancel(const VmId& vm, std::string why);
  void disconnected(const Host& host);
  void tick();

  void take(const input::StopAsked& event);
  void take(const input::Counted& event);
  void take(const input::ProgressRead& event);
  void take(const input::Searched& event);
  void take(const input::DefinitionDone& event);
  void take(const input::MigrateDone& event);
  void take(const input::ResumeDone& event);
  void take(const input::ActDone& event);
  void take(const input::InfoRead& event);
  /// These two take only commands that name a VM. The class Hosts handles all other commands.
  void take(const input::AgentReply& event);
  void take(const input::CommandSent& event);

  static void fields(auto& archive, auto& self) { archive("migrations_begun", self.begun_); }

 private:
  MigrationPlan follow(const VmId& vm, const Ends& ends, const ports::MigrationMethod& method,
                       std::optional<ports::DiskMove> disk_move);
  void announce(const MigrationPlan& plan, Reason why);
  void look_at_disks(const MigrationId& id);
  void remember_refusal(const Migration& migration);
  void runs_elsewhere(const VmId& vm, const HostId& host);
  void tell(const MigrationId& id, const MigrationEvent& event);
  /// Does nothing unless the host is an end of the VM's followed migration.
  void tell(const HostId& host, const VmId& vm, const MigrationEvent& event);
  void act(const Migration& migration, MigrationEffect what);
  std::vector<HostId> others(const MigrationPlan& plan) const;
  void finish(const Migration& migration, Reason why);
  void close_operation(const Migration& migration);

  TurnContext& context_;
  Pool& pool_;
  Vms& vms_;
  Inspector& inspector_;
  std::int64_t begun_ = 0;
};

}  // namespace actors
