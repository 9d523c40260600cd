// Brings each move of local disks to its end: the target accepts and the source retires, or the
// target withdraws and the source thaws. It also deletes old copies.
//
// It decides from the copiers' records and the hosts' domains alone. So it does not matter how a
// move has ended, and which controller began it. Source: design.md §18.
#pragma once

#include "actors/reconciler/pool_guard.h"

namespace actors {

class DiskSettler {
 public:
  DiskSettler(TurnContext& context, const PoolGuard& guard)
      : context_(context), pool_(context.pool), guard_(guard) {}

  void take(const input::AgentReply& event);
  /// The operator may have removed the cause of a refusal.
  void take(const input::MaintenanceAsked&) { forget_refusals(reactor::Instant::max()); }
  void forget_refusals(reactor::Instant before);
  /// Call this in each turn.
  void go_on(bool tick);

  static void fields(auto& archive, auto& self) {
    archive("disk_orders", self.orders_)("unsettled_disks", self.unsettled_);
    archive("deleted_vms", self.deleted_since_)("review_copies_at", self.review_at_);
  }

 private:
  struct Sent {
    ports::DiskStep step{};
    reactor::Instant again_at{};
    std::string about{};  ///< for `remove`: why
    static void fields(auto& archive, auto& self) {
      archive("step", self.step)("again_at", self.again_at)("about", self.about);
    }
  };
  /// A VM whose move makes no progress.
  struct Unsettled {
    reactor::Instant since{};
    std::string failure{};  ///< of the last order
    std::optional<Reason> told{};
    static void fields(auto& archive, auto& self) {
      archive("since", self.since)("failure", self.failure)("told", self.told);
    }
  };

  void settle(const Host& host, const ports::DiskRecord& record);
  void order(const HostId& host, ports::DiskOrder order, std::string about = {});
  void report_if_stuck(const Host& host, const VmId& vm, const std::string& why);
  void forget_settled();
  void make_room();
  void review_copies();
  void remove(const Host& host, const ports::DiskRecord& record, std::string why);

  TurnContext& context_;
  Pool& pool_;
  const PoolGuard& guard_;
  std::map<VmId, std::map<HostId, Sent>> orders_;
  std::map<VmId, Unsettled> unsettled_;
  std::map<VmId, reactor::Instant> deleted_since_;  ///< VMs that have old copies
  reactor::Instant review_at_{};
};

}  // namespace actors
