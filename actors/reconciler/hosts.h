// Routes inputs to the host actors. It also handles what no single actor can know: two names for
// one machine, whose turn it is for a wake test, and which hosts conf.yaml lists.
#pragma once

#include "actors/reconciler/migrations.h"
#include "actors/reconciler/pool_guard.h"

namespace actors {

class Hosts {
 public:
  Hosts(TurnContext& context, PoolGuard& guard, Vms& vms, Inspector& inspector,
        Migrations& migrations)
      : context_(context),
        pool_(context.pool),
        guard_(guard),
        vms_(vms),
        inspector_(inspector),
        migrations_(migrations) {}

  /// Applies the pool's settings. `records`: what the store has about the hosts that are added.
  void configure(const input::HostRecords& records);
  /// Drops the hosts that conf.yaml no longer lists and no VM needs. Returns their names.
  std::vector<HostId> drop_removed();
  /// Queues the hosts whose shut-off VMs must be saved.
  void note_changed_copies();
  void reconcile(Host& host);

  void take(const input::Leading& event);
  void take(const input::Stats& event);
  void take(const input::Deleted& event);
  void take(const input::InfoRead& event);
  void take(const input::Connected& event);
  void take(const input::Disconnected& event);
  void take(const input::DomainEvent& event);
  void take(const input::AgentReply& event);
  void take(const input::CommandSent& event);
  void take(const input::WakeDone& event);
  void take(const input::PowerDone& event);
  void take(const input::BmcIdentified& event);
  void take(const input::WakeTestAsked& event);
  void take(const input::MaintenanceAsked& event);
  void take(const input::HostWanted& event);
  void take(const input::HostReleased& event);
  /// Does nothing if the host answers.
  void declare_dead(const HostId& id);

  void rebuild_index();
  static void fields(auto& archive, auto& self) { archive("in_wake_test", self.in_wake_test_); }

 private:
  HostContext turn() { return context_.host_context(); }
  /// Does nothing if the pool has no such host.
  void tell(const HostId& id, const std::function<void(HostActor&)>& call);
  void meet(const HostId& id, const input::HostRecords& records);
  void index(const Host& host, bool indexed);
  Host* twin_of(const Host& host, const std::string& identity, const auto& counts);
  const Host* owner_of_machine(const Host& host, const ports::HostInfo& info);
  void reject(const Host& host, const Reason& why, Duration pause);
  void reject_twin(const Host& host, const Host& twin, Duration pause, bool by_machine);

  TurnContext& context_;
  Pool& pool_;
  PoolGuard& guard_;
  Vms& vms_;
  Inspector& inspector_;
  Migrations& migrations_;
  /// One host at a time, so that a common fault (a dead switch, a wrong password) costs one host.
  std::optional<HostId> in_wake_test_;
  std::set<std::pair<std::string, HostId>> identities_;  ///< derived: recorded boots and machines
  std::set<HostId> removed_;                             ///< derived
};

}  // namespace actors
