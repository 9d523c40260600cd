// Delivers all events to the records of migrations, and carries out the effects that they return.
// When a migration ends, this class tells the VM and both hosts.
#pragma once

#include "actors/director/surveys.h"
#include "actors/director/vms.h"
#include "actors/messages/input.h"
#include "actors/pool/passing.h"

namespace actors {

class Migrations {
 public:
  /// A migration, and whether a given host is its source or its target.
  struct Side {
    MigrationId id;
    End end;
  };

  Migrations(Stage& stage, Vms& vms, Surveys& surveys)
      : stage_(stage), pool_(stage.pool), vms_(vms), surveys_(surveys) {}

  /// Tells a migration what its source or target reported about the VM.
  void looked(const Side& side, const ports::DomainLook& look);
  /// Records in the VM's migration (active, or saved in Redis) that a third host runs the VM. Do
  /// not call it for the source or the target of an active migration.
  void runs_elsewhere(const VmId& vm, const HostId& host);
  /// Starts a migration of the VM.
  void begin(const VmId& vm, const HostId& target, ports::MigrationMode mode);
  /// Follows a migration that an earlier controller started, and tells its VM.
  void adopt(const VmId& vm, const Ends& ends, Found found);
  /// Returns whether the host is the source or the target of the VM's migration. Returns nothing if
  /// it is neither, or if we follow no migration of this VM.
  std::optional<Side> side(const HostId& host, const VmId& vm) const;

  void tell(const MigrationId& id, const MigrationEvent& event);
  void unlinked(const HostId& host);
  void tick();

  void take(const input::Counted& event);
  void take(const input::Searched& event);
  void take(const input::DefinitionDone& event);
  void take(const input::MigrateDone& event);
  void take(const input::ResumeDone& event);
  void take(const input::ActDone& event);
  /// These two take only orders that name a VM. The class Hosts handles all other orders.
  void take(const input::AgentReply& event);
  void take(const input::OrderDone& event);

  static void fields(auto& archive, auto& self) { archive("migrations_begun", self.begun_); }

 private:
  MigrationId next_id() { return {"m" + std::to_string(++begun_)}; }
  void follow(Migration migration);
  void put_on_record(const MigrationPlan& plan, PhaseChanged change);
  void add_commands(const MigrationPlan& plan, Reason& reason) const;
  void act(const MigrationPlan& plan, MigrationEffect effect);
  void act(const HostId& host, const VmId& vm, ports::DomainAct act);
  bool surely_sleeps(const Host& host) const;
  std::vector<HostId> others(const MigrationPlan& plan) const;
  ports::MigrateCall call_of(const MigrationPlan& plan) const;
  ports::KeptMove kept_of(const MigrationPlan& plan, ports::KeptStage stage) const;
  void conclude(const MigrationId& id);
  void shun(const HostId& target);
  void finish(const Migration& migration, Reason why);
  void vanish(const Migration& migration, Reason why);
  void look_where_it_is(const Migration& migration);
  void came(const Migration& migration);
  void expect_remains(const MigrationPlan& plan);
  void close_definition(const Migration& migration);

  Stage& stage_;
  Pool& pool_;
  Vms& vms_;
  Surveys& surveys_;
  std::int64_t begun_ = 0;
};

}  // namespace actors
