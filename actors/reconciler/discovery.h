// Gives libvirt's reports to the inventory, and acts on what they mean: it tells VM actors, polls
// unsettled copies, and takes over the migrations of an earlier controller.
//
// nemuri only watches the migrations of other people. It never repairs one: it would know source
// and target only from what hosts report, and a host may lie. It also never undoes a pause, a save,
// a stop or a start. It only resumes a VM that an agent has paused, when that VM has migrated.
#pragma once

#include "actors/reconciler/migrations.h"
#include "actors/reconciler/pool_guard.h"

namespace actors {

class Discovery {
 public:
  Discovery(TurnContext& context, const PoolGuard& guard, Vms& vms, Inspector& inspector,
            Migrations& migrations)
      : context_(context),
        pool_(context.pool),
        guard_(guard),
        vms_(vms),
        inspector_(inspector),
        migrations_(migrations) {}

  void take(const input::Leading& event);
  void take(const input::Connected& event);
  void take(const input::DomainEvent& event);
  void take(const input::StatusRead& event);
  void take(const input::ActDone& event);
  void forget_copies_if_dead(const HostId& id);
  /// In a dry run, forgets the VMs of the hosts that have left the settings, because none can move.
  void forget_removed_in_dry_run();
  /// Asks the host for its watched VMs when that is due. Call it for each host in the work queue.
  void poll(Host& host, bool tick);
  /// Follows, closes or drops the saved migrations that this controller does not follow.
  void review_operations();
  /// Resumes the VMs that an agent has paused, and that have left its host. Call it in each tick.
  void resume_arrivals();

  static void fields(auto& archive, auto& self) {
    archive("reported", self.reported_)("holds", self.holds_)("to_resume", self.to_resume_);
  }

 private:
  const VmEntry& entry(const VmId& vm) const { return pool_.inventory.at(vm); }
  void observe(Host& host, const ports::DomainStatus& status);
  void at_home(const Host& host, const ports::DomainStatus& status);
  void gone(Host& host, const ports::DomainStatus& status);
  void report_if_ended_unseen(const Host& host, const ports::DomainStatus& status);
  void duplicate(const HostId& host, const VmId& vm);
  void seek(const VmId& vm, Host& left);
  void review_copy(Host& host, const VmId& id);
  void report_if_broken(const HostId& host, const VmId& id);
  void report(const HostId& host, const VmId& vm, const std::string& name, Reason why);
  std::optional<ReasonCode> forget_report(const HostId& host, const VmId& vm);
  void review_inherited(const VmId& id);
  bool may_adopt(const VmId& id, const Ends& ends) const;

  TurnContext& context_;
  Pool& pool_;
  const PoolGuard& guard_;
  Vms& vms_;
  Inspector& inspector_;
  Migrations& migrations_;
  std::map<VmId, std::map<HostId, ReasonCode>> reported_;  ///< only prevents repeated lines
  std::optional<input::Holds> holds_;                      ///< of the last controller
  std::map<VmId, reactor::Instant> to_resume_;             ///< with the time of the next attempt
};

}  // namespace actors
